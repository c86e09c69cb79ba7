package relay

import (
	"context"
	"time"
)

const settlePause = 10 * time.Millisecond

// Settle gives a change that has succeeded a moment to show, so that the user's next request sees it. It returns when
// visible reports true, or after GatherTimeout.
func Settle(ctx context.Context, visible func(context.Context) bool) {
	ctx, cancel := context.WithTimeout(ctx, GatherTimeout)
	defer cancel()
	for pause := settlePause; !visible(ctx); pause += settlePause {
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
	}
}
