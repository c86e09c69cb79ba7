package link

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/peers"
	"gregor/internal/protocol"
)

// OtherClusterAdvice is for a link whose source has another id, and does not continue the one that the link knows.
const OtherClusterAdvice = "if the address is wrong, update the link's --source, and resume the topics; " +
	"if the source was replaced, or restored with a loss, fail them over to keep the readable records, or delete " +
	"them here and the link, and create it again"

// Continues reports whether a broker belongs to a gregor that was restored without a loss from the cluster with an id.
// It then has another id, but all that was copied from that cluster.
func Continues(ctx context.Context, conn *peers.Conn, id string) (continues bool, err error) {
	req := &protocol.QuestionRequest{Name: string(protocol.ContinuesCluster)}
	if _, err := conn.Version(req); err != nil {
		return false, nil // it is no gregor
	}
	if req.Body, err = json.Marshal(id); err != nil {
		return false, err
	}
	response, err := conn.Do(ctx, req)
	if err != nil {
		return false, err
	}
	resp := response.(*protocol.QuestionResponse)
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return false, fmt.Errorf("the source has a new cluster id, and does not tell whether it was restored: %w", err)
	}
	err = json.Unmarshal(resp.Body, &continues)
	return continues, err
}
