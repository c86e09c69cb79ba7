package link

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/peers"
)

// minFetchVersion is that of Kafka 1.0, at which Azure Event Hubs ends. It has record batches and the log start offset.
const minFetchVersion = 6

// CheckFetchVersion returns an error if a mirror cannot read from a broker of the source.
func CheckFetchVersion(conn *peers.Conn) error {
	if version, err := conn.Version(kmsg.NewPtrFetchRequest()); err != nil || version < minFetchVersion {
		return errors.New("the source's protocol is older than Kafka 1.0, which a mirror needs; upgrade it, or copy the " +
			"records with a consumer and a producer")
	}
	return nil
}
