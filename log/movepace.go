package log

import (
	"context"
	"math"
)

// SetRate limits Copy to the bytes per second that rate returns. A nil function or math.MaxInt64 is no limit. Finish
// is never limited, because appends wait for it.
func (m *Move) SetRate(rate func() int64) { m.rate = rate }

func (m *Move) limited() bool { return m.rate != nil && m.rate() != math.MaxInt64 }

// pace waits until n more bytes may be copied.
func (m *Move) pace(ctx context.Context, n int) error {
	if m.rate == nil {
		return ctx.Err()
	}
	return m.pacer.Wait(ctx, n, func() int64 { return max(m.rate(), 1) })
}
