package integration_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/protocol"
	"gregor/log/batch"
	"gregor/log/vfs/faultfs"
)

// sized returns a batch with one record of the given size.
func sized(epoch int32, offset int64, size int) []byte {
	var b batch.Builder
	b.Reset(batch.Options{BaseOffset: offset, LeaderEpoch: epoch})
	b.Append(time.Now().UnixMilli(), nil, make([]byte, size))
	encoded, err := b.Finish(nil)
	if err != nil {
		panic(err)
	}
	return encoded
}

// large returns a response for topic "a" with one record that is large enough for fetching ahead.
func large(offset int64) part { return part{topic: "a", records: sized(5, offset, 16<<10)} }

// stallAtOne gives topic "a" one durable record and stalls its disk. It returns the fetch for the second record.
func (h *harness) stallAtOne(parked *call) (next *call, release func()) {
	h.t.Helper()
	parked.reply(part{topic: "a", records: records(5, 0, 1)})
	next = h.expect("wait=500 a-0@1/5")
	synctest.Wait()
	return next, h.stallSyncs("a")
}

// getAhead is stallAtOne with a second record that is not durable. It returns the fetch for the third.
func (h *harness) getAhead(parked *call) (next *call, release func()) {
	h.t.Helper()
	next, release = h.stallAtOne(parked)
	next.replyBacklog(large(1))
	return h.expectAfter(0, "wait=10 a-0@1/5 from 2"), release
}

func TestFollowerFetchesWhileItSyncs(t *testing.T) {
	for name, settings := range map[string][]string{"one disk": nil, "two disks": twoDisks()} {
		t.Run(name, func(t *testing.T) {
			run(t, func(h *harness) {
				c, release := h.getAhead(h.start("a"))
				for offset := int64(2); offset < 10; offset++ {
					p := large(offset)
					p.high = offset // possible while this replica is outside the ISR
					c.reply(p)
					c = h.expectAfter(0, fmt.Sprint("wait=10 a-0@1/5 from ", offset+1))
				}
				h.wantOffsets("a", 0, 1, 10)
				release()
				synctest.Wait()
				c.reply()
				h.expectAfter(0, "wait=500 a-0@10/5")
				h.wantOffsets("a", 0, 9, 10)
			}, settings...)
		})
	}
}

func TestFollowerThatIsAheadWaitsForItsSyncAfterAnEmptyResponse(t *testing.T) {
	for name, parts := range map[string][]part{"no partition": nil, "high watermark": {{topic: "a", high: 1}}} {
		t.Run(name, func(t *testing.T) {
			run(t, func(h *harness) {
				c, release := h.getAhead(h.start("a"))
				c.reply(parts...)
				h.expectNothing(50 * ms)
				release()
				h.expectAfter(0, "wait=500 a-0@2/5")
			})
		})
	}
}

func TestStuckDiskOfAPartitionThatIsAheadStopsNoOther(t *testing.T) {
	run(t, func(h *harness) {
		c, release := h.getAhead(h.start("a", "b"))
		c.reply()
		h.expectAfter(100*ms, "wait=10 forget a[0]").reply(part{topic: "b", records: records(5, 0, 1)})
		c = h.expectAfter(0, "wait=10 b-0@1/5")
		release()
		c.timeOut()
		c = h.expect("wait=500 a-0@2/5")

		// A disk that was slow does not get ahead again.
		h.stallSyncs("a")
		c.replyBacklog(large(2))
		h.expectAfter(0, "wait=10 forget a[0]")
	}, twoDisks()...)
}

func TestBytesAheadAreBounded(t *testing.T) {
	run(t, func(h *harness) {
		c, release := h.getAhead(h.start("a"))
		for offset := int64(2); offset < 5; offset++ {
			c.reply(part{topic: "a", records: sized(5, offset, 1<<20)})
			c = h.expect(fmt.Sprint("wait=10 a-0@1/5 from ", offset+1))
		}
		c.reply(part{topic: "a", records: sized(5, 5, 1<<20)})
		h.expectNothing(50 * ms)
		release()
		for c = h.next(); c.String() != "wait=500 a-0@6/5"; c = h.next() {
			c.reply()
		}

		// The bytes no longer count once they are durable.
		synctest.Wait()
		h.stallSyncs("a")
		c.replyBacklog(large(6))
		h.expect("wait=10 a-0@6/5 from 7")
	})
}

func TestFollowerStaysAtItsDurableEnd(t *testing.T) {
	for name, respond := range map[string]func(*call){
		"leader without the feature": func(c *call) { c.reply(large(1)) },
		"small response":             func(c *call) { c.replyBacklog(part{topic: "a", records: sized(5, 1, 1<<10)}) },
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(h *harness) {
				c, release := h.stallAtOne(h.start("a"))
				respond(c)
				h.expectNothing(50 * ms)
				release()
				h.expectAfter(0, "wait=500 a-0@2/5")
			})
		})
	}
}

func TestFollowerDoesNotFetchAheadAcrossALeaderEpoch(t *testing.T) {
	run(t, func(h *harness) {
		h.start("a").reply(part{topic: "a", records: records(4, 0, 1)})
		c := h.expect("wait=500 a-0@1/4")
		synctest.Wait()
		release := h.stallSyncs("a")
		c.replyBacklog(large(1))
		h.expectNothing(50 * ms)
		release()
		h.expectAfter(0, "wait=500 a-0@2/5")
	})
}

func TestSmallResponsesAreFetchedAheadOnlyOnASlowDisk(t *testing.T) {
	for syncTime, want := range map[time.Duration]bool{ms / 10: false, ms: true} {
		run(t, func(h *harness) {
			h.faults.Observe(func(op faultfs.Op) {
				if op.Kind == faultfs.Sync {
					time.Sleep(syncTime)
				}
			})
			c, ahead := h.start("a"), false
			for offset := int64(0); offset < 60 && !ahead; offset++ {
				c.replyBacklog(part{topic: "a", records: records(5, offset, offset+1)})
				c = h.next()
				ahead = strings.Contains(c.String(), "from")
			}
			if ahead != want {
				h.t.Errorf("with syncs of %v, fetching ahead is %t", syncTime, ahead)
			}
		})
	}
}

func TestFollowerThatIsAheadFallsBackToItsDurableEnd(t *testing.T) {
	for name, disturb := range map[string]func(*call){
		"error":        func(c *call) { c.reply(part{topic: "a", err: kerr.NotLeaderForPartition}) },
		"out of range": func(c *call) { c.reply(part{topic: "a", err: kerr.OffsetOutOfRange}) },
		"divergence":   func(c *call) { c.reply(part{topic: "a", high: 2, diverging: diverging(5, 0)}) },
		"gap":          func(c *call) { c.replyBacklog(large(7)) },
		"reconnect":    func(c *call) { _ = c.conn.Close() },
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(h *harness) {
				c, release := h.getAhead(h.start("a"))
				disturb(c)
				h.expectNothing(time.Second)
				h.wantOffsets("a", 0, 0, 2)
				release()
				h.expectAfter(0, "full wait=0 a-0@2/5").reply(part{topic: "a", diverging: diverging(5, 1)})
				h.expect("full wait=0 a-0@1/5")
			})
		})
	}
}

func TestNewConnectionHasToOfferFetchingAheadAgain(t *testing.T) {
	run(t, func(h *harness) {
		c, release := h.getAhead(h.start("a"))
		release()
		synctest.Wait()
		h.must(c.conn.Close())
		c = h.expect("full wait=0 a-0@2/5")
		if protocol.Tagged(&c.fetch().UnknownTags, protocol.BacklogTag) == nil {
			h.t.Error("the full request does not ask for the feature")
		}
		h.stallSyncs("a")
		c.reply(large(2))
		h.expectNothing(time.Second)
	})
}

func TestNewLeaderEpochEndsFetchingAhead(t *testing.T) {
	for _, id := range []int32{1, 2} {
		run(t, func(h *harness) {
			c, release := h.getAhead(h.start("a"))
			h.follow("a", id, 6)
			synctest.Wait()
			c.replyBacklog(large(2))
			leader := map[int32]*scriptedLeader{1: h.scriptedLeader, 2: h.other}[id]
			leader.expectNothing(time.Second)
			h.wantOffsets("a", 0, 0, 2)
			release()
			leader.expectAfter(0, "full wait=0 a-0@2/5")
		})
	}
}

func TestResponseIsOneWriteOfTheCommitLog(t *testing.T) {
	for _, settings := range [][]string{nil, twoDisks()} {
		run(t, func(h *harness) {
			const partitions, disks = 40, 2
			h.together(update("a", partitions, 1, 5, 1, 2, self))
			c := h.next()
			// A pause in each append gives the commit log time to write the earlier ones.
			h.faults.Observe(func(op faultfs.Op) {
				if op.Kind == faultfs.Write && strings.HasSuffix(op.Name, ".log") {
					time.Sleep(time.Microsecond)
				}
			})
			var writes uint64
			for offset := range int64(4) { // the first appends create the commit logs
				var parts []part
				for i := range int32(partitions) {
					parts = append(parts, part{topic: "a", index: i, records: records(5, offset, offset+1)})
				}
				before := h.dirs.CommitStats().CommitLog.Writes
				c.reply(parts...)
				c = h.next()
				synctest.Wait()
				writes = h.dirs.CommitStats().CommitLog.Writes - before
			}
			if writes != disks {
				h.t.Errorf("a response took %d writes on %d disks", writes, disks)
			}
		}, settings...)
	}
}
