package topics

import (
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/internal/limits/quota"
)

// mutationQuota charges the partitions that one request creates or deletes to its sender's quota (KIP-599).
type mutationQuota struct {
	quotas *quota.Manager
	req    api.Request
	strict bool // reject what exceeds the quota; older clients are only throttled
	delay  time.Duration
}

// limited reports whether the sender may have such a quota.
func (m *mutationQuota) limited() bool { return !m.req.FromBroker && m.quotas.Any(quota.Mutation) }

// take charges n partitions, or rejects them.
func (m *mutationQuota) take(n int) error {
	if !m.limited() {
		return nil
	}
	delay, ok := m.quotas.Mutate(m.req.Principal.Name, m.req.ClientID, n, m.strict, time.Now())
	m.req.CountThrottle(quota.Mutation, delay)
	m.delay = max(m.delay, delay)
	if !ok {
		return kafkaerr.New(kerr.ThrottlingQuotaExceeded, "The throttling quota has been exceeded.")
	}
	return nil
}

// millis returns the throttle time for the response.
func (m *mutationQuota) millis() int32 { return int32(min(m.delay.Milliseconds(), math.MaxInt32)) }
