package remote

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/peers"
	"gregor/internal/protocol"
)

// IsGregor reports whether the source takes gregor's own questions.
func (c *Client) IsGregor(ctx context.Context) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	conn, err := c.conn(ctx, anyBroker)
	if err != nil {
		return false, err
	}
	_, err = conn.Version(new(protocol.QuestionRequest))
	return err == nil, nil
}

// Ask puts a question that only reads to any broker of the source. The error wraps peers.ErrUnsupported if the source
// is Apache Kafka or an older gregor, and is a Denial of right if the link's user may not ask.
func Ask[In, Out any](ctx context.Context, c *Client, q protocol.Question[In, Out], in In, right string) (Out, error) {
	return askBroker(ctx, c, anyBroker, q, in, right)
}

func askBroker[In, Out any](
	ctx context.Context, c *Client, broker int32, q protocol.Question[In, Out], in In, right string,
) (out Out, err error) {
	body, err := json.Marshal(in)
	if err != nil {
		return out, err
	}
	resp, err := request[*protocol.QuestionResponse](ctx, c, broker, &protocol.QuestionRequest{Name: string(q), Body: body}, 0)
	switch {
	case err != nil:
		return out, err
	case resp.ErrorCode == kerr.UnsupportedVersion.Code:
		return out, fmt.Errorf("the source runs an older gregor: %w", peers.ErrUnsupported)
	case resp.ErrorCode != 0:
		return out, refusal(resp.ErrorCode, right)
	}
	err = json.Unmarshal(resp.Body, &out)
	return out, err
}
