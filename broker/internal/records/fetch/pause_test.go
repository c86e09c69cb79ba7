package fetch

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// The consumer may have read further from a new leader meanwhile, and would reset its offset.
func TestOffsetIsNotOutOfRangeJustAfterAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, _ := leadTwo(t, 1)
		resumed := time.Now()
		b.handler.pausedSince = func(since time.Time) time.Duration { return max(resumed.Sub(since), 0) }
		for _, want := range []*kerr.Error{kerr.NotLeaderForPartition, kerr.OffsetOutOfRange} {
			c := b.newClient(17, consumerID)
			c.name("a", 0, 5).LastFetchedEpoch = -1
			if got := c.send(0).receive().Topics[0].Partitions[0].ErrorCode; got != want.Code {
				t.Errorf("%v after the pause: %v, want %v", time.Since(resumed), kerr.ErrorForCode(got), want)
			}
			time.Sleep(pauseDoubt)
		}
	})
}
