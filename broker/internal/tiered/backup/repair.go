package backup

import (
	"context"
	"time"

	"gregor/broker/internal/core/relay"
)

const repairQuestion relay.Question[struct{}, struct{}] = "backup.repair"

// Repair has the controller look for lost objects in its next round, and not only within the hour. It does nothing for
// a nil Service.
func (s *Service) Repair(ctx context.Context) {
	if s != nil {
		caller := s.config.Asking.Self()
		_, _ = relay.Ask(ctx, caller, caller.Cluster().Controller, repairQuestion, struct{}{}) // a new one looks anyway
	}
}

func (s *Service) answerRepair(context.Context, struct{}) (struct{}, error) {
	s.repairAsked.Store(true)
	return struct{}{}, nil
}

// beginRepair makes the listing due, and a full index too, because a listing does not show a damaged one.
func (r *recorder) beginRepair() {
	if r.repairAsked.Swap(false) {
		r.expiredAt, r.chained = time.Time{}, false
	}
}
