package integration_test

import (
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/protocol"
)

// startBeside is start for topic "a" in a session that also has idle partitions.
func (h *harness) startBeside(idle int) *call {
	h.t.Helper()
	h.together(update("a", 1, 1, 5, 1, 2, self), update("idle", idle, 1, 5, 1, 2, self))
	h.next().confirm()
	return h.expect("wait=500")
}

func TestNewLeaderEpochKeepsALargeSession(t *testing.T) {
	run(t, func(h *harness) {
		h.startBeside(20).reply(part{topic: "a", records: records(5, 0, 3)})
		parked := h.expect("wait=500 a-0@3/5")
		h.follow("a", 1, 6)
		parked.reply(part{topic: "a", high: 9, records: records(5, 3, 9)})
		h.expectAfter(0, "wait=0 forget a[0]").reply(part{topic: "a", high: 9, records: records(5, 3, 9)})
		c := h.expectAfter(0, "wait=0 a-0@3/5")
		if epoch := c.fetch().Topics[0].Partitions[0].CurrentLeaderEpoch; epoch != 6 {
			h.t.Errorf("fetches under epoch %d, want 6", epoch)
		}
		h.wantOffsets("a", 0, 0, 3)
		c.confirm()
		h.expect("wait=500")
		h.wantOffsets("a", 0, 3, 3)
	})
}

func TestTruncationKeepsALargeSession(t *testing.T) {
	run(t, func(h *harness) {
		h.startBeside(20).reply(part{topic: "a", records: records(4, 0, 3)})
		h.expect("wait=500 a-0@3/4").reply(part{topic: "a", records: records(5, 3, 5)})
		h.expect("wait=500 a-0@5/5").reply(part{topic: "a", diverging: diverging(4, 3)})
		h.expect("wait=0 forget a[0]").reply()
		h.expectAfter(0, "wait=0 a-0@3/4").confirm()
		h.expect("wait=500")
	})
}

func TestPartitionRejoinsASessionThatWasLost(t *testing.T) {
	run(t, func(h *harness) {
		parked := h.startBeside(20)
		h.follow("a", 1, 6)
		parked.reply()
		h.must(h.expect("wait=0 forget a[0]").conn.Close())
		c := h.next()
		if req := c.fetch(); req.SessionEpoch != 0 || len(req.Topics) != 2 || len(req.ForgottenTopics) > 0 {
			h.t.Fatalf("the request is %q, want a full one with both topics", c)
		}
		c.confirm()
		h.expect("wait=500")
	})
}

func TestLargeSessionAsksItsLeaderToRespond(t *testing.T) {
	run(t, func(h *harness) {
		expectEpoch := func(want int32, within time.Duration) {
			began := time.Now()
			if got := h.next().fetch().SessionEpoch; got != want || time.Since(began) > within {
				h.t.Fatalf("a request with session epoch %d follows after %v, want %d", got, time.Since(began), want)
			}
		}
		parked := h.startBeside(800)
		h.follow("b", 1, 5)
		expectEpoch(protocol.HurryEpoch, 2*ms)
		time.Sleep(50 * ms)
		parked.reply()
		h.expect("wait=0 b-0@0/-1").confirm()
		h.expect("wait=500")

		h.follow("c", 1, 5)
		expectEpoch(protocol.HurryEpoch, 2*ms)
		expectEpoch(0, 105*ms) // this leader does not react
	})
}

func TestRoundCostsNothingForIdlePartitions(t *testing.T) {
	allocations := func(idle int) (perRound float64) {
		run(t, func(h *harness) {
			parked, end := h.startBeside(idle), int64(0)
			perRound = testing.AllocsPerRun(50, func() {
				parked.reply(part{topic: "a", high: end, records: records(5, end, end+1)})
				parked, end = h.next(), end+1
				if topics := parked.fetch().Topics; len(topics) != 1 || len(topics[0].Partitions) != 1 {
					h.t.Fatalf("the request is %q", parked)
				}
				synctest.Wait()
			})
		})
		return perRound
	}
	if few, many := allocations(1), allocations(200); many > few+20 {
		t.Errorf("a round takes %.0f allocations beside 200 idle partitions, and %.0f beside one", many, few)
	}
}
