package broker

import (
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/kafkaerr"
	"gregor/broker/quota"
)

// mutations is the quota of one request that changes topics.
type mutations struct {
	broker   *Broker
	user     string
	clientID string
	strict   bool // clients since KIP-599 are refused what is over the quota; older ones are only held up
	delay    time.Duration
}

// limited says whether anybody has such a quota.
func (m *mutations) limited() bool { return m.broker.quotas.Any(quota.Mutation) }

// take takes tokens for n partitions, or refuses.
func (m *mutations) take(n int) error {
	delay, ok := m.broker.quotas.Mutate(m.user, m.clientID, n, m.strict, time.Now())
	m.delay = max(m.delay, delay)
	if !ok {
		return kafkaerr.New(kerr.ThrottlingQuotaExceeded, "The throttling quota has been exceeded.")
	}
	return nil
}

// millis is what the answer says.
func (m *mutations) millis() int32 { return int32(min(m.delay.Milliseconds(), math.MaxInt32)) }
