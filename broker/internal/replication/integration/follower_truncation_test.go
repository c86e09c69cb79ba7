package integration_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/replication/follower"
	"gregor/broker/internal/testkit/kafkatest"
)

func TestTruncatesUntilTheEpochsAgree(t *testing.T) {
	run(t, func(h *harness) {
		h.fill(2, records(0, 0, 2), records(0, 2, 4), records(2, 4, 6), records(4, 6, 8))
		h.follow("a", 1, 5)
		// The leader has epochs 0, 1 and 3. Its high watermark is not for this log until they agree.
		h.expect("full wait=0 a-0@8/4").reply(part{topic: "a", high: 20, diverging: diverging(3, 20)})
		c := h.expectAfter(0, "full wait=0 a-0@6/2")
		h.wantOffsets("a", 0, 2, 6)
		c.reply(part{topic: "a", high: 20, diverging: diverging(1, 10)})
		h.expect("full wait=0 a-0@4/0").reply(part{topic: "a", high: 20, diverging: diverging(0, 2)})
		c = h.expect("full wait=0 a-0@2/0")
		h.wantOffsets("a", 0, 2, 2)
		h.wantStats(follower.Stats{Truncations: 3})
		c.reply(part{topic: "a", high: 20, records: records(1, 2, 10)})
		h.expect("wait=500 a-0@10/1")
		h.wantOffsets("a", 0, 10, 10)
		h.wantLogged("level=WARN", 0)
		if got := h.arbiter.outdated.Load(); got != 2 {
			t.Errorf("copies were outdated %d times, want once for each cut that makes room for an older epoch", got)
		}
	})
}

func TestOneFetcherAtATimeCopiesTheTail(t *testing.T) {
	run(t, func(h *harness) {
		var copies atomic.Int32
		slowDisk := make(chan struct{})
		h.keeper.onKeepTail = func() {
			copies.Add(1)
			<-slowDisk
		}
		h.fill(2, records(0, 0, 2), records(0, 2, 4))
		h.follow("a", 1, 5)
		h.next().reply(part{topic: "a", diverging: diverging(0, 2)})
		synctest.Wait()

		// The leader changes twice while the first fetcher is copying.
		for _, epoch := range []int32{6, 7} {
			h.follow("a", 2, epoch)
			h.other.next().reply(part{topic: "a", diverging: diverging(0, 2)})
			synctest.Wait()
		}
		if got := copies.Load(); got != 1 {
			h.t.Errorf("%d fetchers copy the same records at once", got)
		}
		close(slowDisk)
		h.wantOffsets("a", 0, 2, 2)
		if got := copies.Load(); got != 2 {
			h.t.Errorf("the tail was copied %d times, want 2: by the first fetcher and by the current one", got)
		}
	})
}

func TestFormerLeaderForgetsAnEpochWithoutRecords(t *testing.T) {
	run(t, func(h *harness) {
		h.fill(2, records(0, 0, 2))
		h.follow("a", self, 4)
		h.follow("a", 1, 5)
		h.expect("full wait=0 a-0@2/4").reply(part{topic: "a", diverging: diverging(0, 3)})
		h.expectAfter(0, "full wait=0 a-0@2/0")
		h.wantStats(follower.Stats{})
	})
}

func TestCommittedRecordsStayWithoutAnUncleanElection(t *testing.T) {
	for name, ask := range map[string]func(h *harness){
		"diverging epoch": func(h *harness) { h.next().reply(part{topic: "a", diverging: diverging(0, 2)}) },
		"older epoch":     func(h *harness) { h.next().reply(part{topic: "a", diverging: diverging(0, 9)}) },
		"empty leader":    func(h *harness) { h.next().reply(part{topic: "a", diverging: diverging(1, 0)}) },
		"out of range": func(h *harness) {
			h.next().reply(part{topic: "a", err: kerr.OffsetOutOfRange})
			h.replyRange(0, 2)
		},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(h *harness) {
				h.fill(4, records(0, 0, 2), records(1, 2, 4))
				h.follow("a", 1, 5)
				ask(h)
				h.wantOffsets("a", 0, 4, 4)
				h.wantStats(follower.Stats{FailedPartitions: 1, Disputed: 1})
				h.wantLogged("gregor repair disputed_records", 1)
				if err := h.fetchers.Problem(); err == nil || !strings.Contains(err.Error(), "leads a-0") {
					t.Errorf("the problem is %v, want the partition", err)
				}

				h.follow("a", 2, 6)
				h.other.next().confirm()
				h.wantStats(follower.Stats{})
				h.must(h.fetchers.Problem())
			})
		})
	}
}

func TestCommittedRecordsThatTheTopicLetsGo(t *testing.T) {
	for key, tc := range map[string]struct {
		value     string
		leaderEnd int64
	}{
		"log.flush.interval.messages": {"1000", 2},
		"log.cleanup.policy":          {"compact", 4}, // all records of epoch 1 are compacted away
	} {
		t.Run(key, func(t *testing.T) {
			run(t, func(h *harness) {
				h.fill(4, records(0, 0, 2), records(1, 2, 4))
				h.follow("a", 1, 5)
				h.next().reply(part{topic: "a", diverging: diverging(0, tc.leaderEnd)})
				h.expect("full wait=0 a-0@2/0")
			}, key, tc.value)
		})
	}
}

func TestTruncationAfterAnUncleanElectionIsAWarning(t *testing.T) {
	run(t, func(h *harness) {
		h.arbiter.unclean.Store(true)
		h.fill(4, records(0, 0, 2), records(0, 2, 4))
		h.follow("a", 1, 5)
		h.next().reply(part{topic: "a", diverging: diverging(0, 3)}) // inside a batch
		h.expect("full wait=0 a-0@2/0")
		h.wantOffsets("a", 0, 2, 2)
		h.wantLogged("truncated committed records", 1)
	})
}

func TestDivergenceThatCutsNothingBacksOff(t *testing.T) {
	run(t, func(h *harness) {
		h.fill(2, records(0, 0, 2))
		h.follow("a", 1, 5)
		h.next().reply(part{topic: "a", diverging: diverging(0, 2)})
		h.expectAfter(10*ms, "full wait=0 a-0@2/0")
	})
}

func TestOldLeaderIsAskedForEpochsFirst(t *testing.T) {
	run(t, func(h *harness) {
		h.fetchVersion = 11
		h.fill(2, records(0, 0, 2), records(0, 2, 4), records(2, 4, 6))
		h.follow("a", 1, 5)
		h.expect("end of epoch 2 for replica 7 in epoch 5").replyEpochEnd(kerr.UnknownLeaderEpoch.Code, -1, -1)
		h.expectAfter(10*ms, "end of epoch 2 for replica 7 in epoch 5").replyEpochEnd(0, 1, 10)
		h.expect("end of epoch 0 for replica 7 in epoch 5").replyEpochEnd(0, 0, 2)
		h.expect("full wait=0 a-0@2/-1").reply(part{topic: "a", high: 2, records: records(1, 2, 10)})
		h.expect("wait=500 a-0@10/-1")

		h.follow("a", 1, 6)
		h.expect("end of epoch 1 for replica 7 in epoch 6").replyEpochEnd(0, 1, 12)
		h.expect("full wait=0 a-0@10/-1").reply(part{topic: "a", high: 2})
		h.expect("wait=500")

		h.follow("a", 1, 7)
		h.expect("end of epoch 1 for replica 7 in epoch 7").replyEpochEnd(0, -1, -1)
		h.expect("full wait=0 a-0@2/-1") // a leader without epochs leaves only the high watermark
	})
}

func TestLogWithoutEpochsIsCutToItsHighWatermark(t *testing.T) {
	run(t, func(h *harness) {
		message := func(offset int64) []byte { return kafkatest.Message(1, 0, offset, 0, nil, []byte("v")) }
		h.fill(1, message(0), message(1))
		h.follow("a", 1, 5)
		h.expect("full wait=0 a-0@1/-1").reply(part{topic: "a", high: 1, records: message(1)})
		h.expect("wait=500 a-0@2/-1")
	})
}

func TestOffsetOutOfRange(t *testing.T) {
	for name, tc := range map[string]struct {
		start, end int64
		next       string
		offsets    [3]int64
		warnings   int
	}{
		"behind the start": {100, 200, "full wait=0 a-0@100/-1", [3]int64{100, 100, 100}, 0},
		"past the end":     {0, 2, "full wait=0 a-0@2/0", [3]int64{0, 2, 2}, 0},
		"within the range": {0, 9, "full wait=0 a-0@4/0", [3]int64{0, 2, 4}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(h *harness) {
				h.fill(2, records(0, 0, 2), records(0, 2, 4))
				h.follow("a", 1, 5)
				h.next().reply(part{topic: "a", err: kerr.OffsetOutOfRange})
				h.replyRange(tc.start, tc.end)
				h.expect(tc.next)
				h.wantOffsets("a", tc.offsets[0], tc.offsets[1], tc.offsets[2])
				h.wantLogged("level=WARN", tc.warnings)
			})
		})
	}
}

// untilLogStart answers fetches until one reports the log start.
func (h *harness) untilLogStart(want int64) {
	h.t.Helper()
	for range 3 {
		c := h.next()
		if t := c.fetch().Topics; len(t) > 0 && t[0].Partitions[0].LogStartOffset == want {
			return
		}
		if c.fetch().MaxWaitMillis > 10 {
			h.t.Fatalf("%q delays the new log start", c)
		}
		c.timeOut()
	}
	h.t.Fatalf("no request has log start %d", want)
}

func TestFollowsTheLogStartUpToTheHighWatermark(t *testing.T) {
	run(t, func(h *harness) {
		h.start("a").reply(part{topic: "a", start: 7, high: 9, records: records(5, 0, 4)})
		h.untilLogStart(4)
		h.wantOffsets("a", 4, 4, 4)
	})
}

func TestLogStartIsReportedOnceItIsDurable(t *testing.T) {
	run(t, func(h *harness) {
		h.start("a").reply(part{topic: "a", high: 4, records: records(5, 0, 4)})
		parked := h.next()
		release := h.stallSyncs("a")
		for range 3 {
			parked.reply(part{topic: "a", start: 2, high: 4})
			parked = h.next()
			if t := parked.fetch().Topics; len(t) > 0 && t[0].Partitions[0].LogStartOffset != 0 {
				h.t.Fatalf("%q reports a log start that a crash would take back", parked)
			}
		}
		release()
		parked.timeOut()
		h.untilLogStart(2)
	})
}

func TestLeadersLogStartsInsideABatch(t *testing.T) {
	run(t, func(h *harness) {
		h.start("a").reply(part{topic: "a", err: kerr.OffsetOutOfRange})
		h.replyRange(7, 10)
		h.expect("full wait=0 a-0@7/-1").reply(part{topic: "a", start: 7, high: 10, records: records(5, 5, 10)})
		h.untilLogStart(7)
		h.wantOffsets("a", 7, 10, 10)
	})
}
