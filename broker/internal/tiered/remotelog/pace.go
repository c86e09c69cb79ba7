package remotelog

import (
	"context"
	"math"
	"time"

	"gregor/broker/internal/core/ctxtime"
	"gregor/broker/internal/core/throttle"
)

// paceStep is how much of the rate one read may use. Short reads keep a slow upload from looking like a hung one.
const paceStep = 50 * time.Millisecond

// newPacer returns a leader.Shared.Pace that keeps all copies together below a rate in bytes per second.
func newPacer(limit func() int64) func(context.Context, int) (int, error) {
	rate := throttle.New(limit, 2, time.Second)
	return func(ctx context.Context, wanted int) (int, error) {
		if limit() == math.MaxInt64 {
			return wanted, ctx.Err()
		}
		for rate.Exceeded(time.Now()) {
			if err := ctxtime.Sleep(ctx, paceStep); err != nil {
				return 0, err
			}
		}
		allowed := int(min(int64(wanted), limit()/int64(time.Second/paceStep)+1))
		rate.Record(allowed, time.Now())
		return allowed, ctx.Err()
	}
}
