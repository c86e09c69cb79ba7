package rejection

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Log keeps the latest reason for each error code. It is safe for concurrent use, and the zero value is ready to use.
type Log struct {
	mu      sync.Mutex
	reasons map[int16]string
	latest  string
}

// Dialer returns the option for a client whose rejections go to the Log. dial includes any TLS handshake, because the
// responses must be read after decryption.
func (l *Log) Dialer(dial func(ctx context.Context, network, address string) (net.Conn, error)) kgo.Opt {
	return kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &conn{Conn: c, log: l}, nil
	})
}

// Reason returns what a broker has said about the error of a record, or "".
func (l *Log) Reason(err error) string {
	code, ok := errors.AsType[*kerr.Error](err)
	if !ok {
		return ""
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.reasons[code.Code]
}

// Latest returns the latest reason, or "". That includes the errors that the client retries without reporting them.
func (l *Log) Latest() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.latest
}

func (l *Log) add(response *kmsg.ProduceResponse) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, t := range response.Topics {
		for _, p := range t.Partitions {
			if reason := reasonOf(p); p.ErrorCode != 0 && reason != "" {
				if l.reasons == nil {
					l.reasons = map[int16]string{}
				}
				l.reasons[p.ErrorCode], l.latest = reason, reason
			}
		}
	}
}

// reasonOf prefers the message about the first bad record. The message of the partition then only sums them up.
func reasonOf(p kmsg.ProduceResponseTopicPartition) string {
	message := p.ErrorMessage
	if len(p.ErrorRecords) > 0 && p.ErrorRecords[0].ErrorMessage != nil {
		message = p.ErrorRecords[0].ErrorMessage
	}
	if message == nil {
		return ""
	}
	return strings.TrimSpace(*message)
}
