package listeners

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/server/twophase"
)

// NewBody returns an empty request for the versions that kmsg lacks or encodes differently from Kafka, and else nil.
func NewBody(key, version int16) kmsg.Request {
	if body := peers.NewBody(key, version); body != nil {
		return body
	}
	return twophase.NewBody(key, version)
}

// IdleTimeout is connections.max.idle.ms, where 0 and less mean never.
func IdleTimeout(d time.Duration) time.Duration {
	const never = 100 * 365 * 24 * time.Hour
	if d <= 0 {
		return never
	}
	return d
}
