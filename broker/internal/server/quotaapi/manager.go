package quotaapi

import (
	"math"

	"gregor/internal/config"
	"gregor/internal/limits/quota"
)

// NewManager returns a manager with the static settings, into which Load reads the stored quotas.
func NewManager(s *config.Server) *quota.Manager {
	m := quota.New(int(s.QuotaWindows), s.QuotaWindow)
	m.SetMutationBurst(s.MutationQuotaBurst)
	defaults := map[quota.Kind]int64{quota.Produce: s.DefaultProducerQuota, quota.Consume: s.DefaultConsumerQuota}
	for kind, rate := range defaults {
		if rate != math.MaxInt64 {
			m.SetFallback(kind, float64(rate))
		}
	}
	return m
}
