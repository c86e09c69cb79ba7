package fetch

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// beyondEnd returns the error for a consumer whose offset is above the end of the log.
func beyondEnd(b *leader) error {
	c := b.newClient(17, consumerID)
	c.name("a", 0, 5).LastFetchedEpoch = -1
	return kerr.ErrorForCode(c.send(0).receive().Topics[0].Partitions[0].ErrorCode)
}

func followOnce(b *leader, followers ...int32) {
	for _, id := range followers {
		c := b.newClient(17, id)
		c.name("a", 0, 0)
		c.send(0).receive()
	}
}

// The consumer may have read further from a new leader meanwhile, and would reset its offset.
func TestOffsetIsNotOutOfRangeJustAfterAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newLeader(t)
		b.elect("a", 0, 0, 0, 1, 0, 1)
		resumed := time.Now()
		b.handler.pausedSince = func(since time.Time) time.Duration { return max(resumed.Sub(since), 0) }
		for _, want := range []error{kerr.NotLeaderForPartition, kerr.OffsetOutOfRange} {
			followOnce(b, 1) // its request has waited in the socket
			if got := beyondEnd(b); got != want {
				t.Errorf("%v after the pause: %v, want %v", time.Since(resumed), got, want)
			}
			time.Sleep(pauseDoubt)
		}
	})
}

func TestOffsetIsNotOutOfRangeWhileAFollowerMayLead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newLeader(t)
		b.elect("a", 0, 0, 0, 1, 0, 1, 2)
		want := func(when string, want error) {
			t.Helper()
			if got := beyondEnd(b); got != want {
				t.Errorf("%s: %v, want %v", when, got, want)
			}
		}
		followOnce(b, 1, 2)
		time.Sleep(b.handler.settings().Replication.FetchWaitMax)
		want("while both followers wait", kerr.OffsetOutOfRange)
		time.Sleep(2 * followerSlack)
		followOnce(b, 1)
		want("after one has missed its fetch", kerr.NotLeaderForPartition)
		followOnce(b, 2)
		want("after it has returned", kerr.OffsetOutOfRange)
	})
}
