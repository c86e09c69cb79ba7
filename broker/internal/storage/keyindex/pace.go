package keyindex

import (
	"context"
	"runtime"
	"time"
)

const (
	// The indexer works for this share of the time for each core, up to the limit.
	sharePerCore = 0.03
	maxShare     = 0.25
	// burst is how long it works between rests, and maxRest keeps one stalled read from stopping it for long.
	burst   = 2 * time.Millisecond
	maxRest = time.Second
)

// pacer limits work to a share of the time. Waiting for a disk or a core counts as work, so the indexer slows down
// when the machine is busy.
type pacer struct {
	share float64
	since time.Time // the end of the last rest
}

func newPacer() *pacer {
	return &pacer{share: min(sharePerCore*float64(runtime.GOMAXPROCS(0)), maxShare), since: time.Now()}
}

// pace rests if that is due.
func (p *pacer) pace(ctx context.Context) error {
	if worked := time.Since(p.since); worked >= burst {
		p.rest(ctx, min(time.Duration(float64(worked)*(1/p.share-1)), maxRest), nil)
	}
	return ctx.Err()
}

func (p *pacer) rest(ctx context.Context, d time.Duration, woken <-chan struct{}) {
	select {
	case <-time.After(d):
	case <-woken:
	case <-ctx.Done():
	}
	p.since = time.Now()
}
