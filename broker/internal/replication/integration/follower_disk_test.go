package integration_test

import (
	"bytes"
	"math/rand/v2"
	"path"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gregor/broker/internal/replication/follower"
	"gregor/broker/internal/replication/replica"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

func TestClaimWaitsForTheSync(t *testing.T) {
	run(t, func(h *harness) {
		parked := h.start("a")
		release := h.stallSyncs("a")
		parked.reply(part{topic: "a", high: 3, records: records(5, 0, 3)})
		h.expectNothing(time.Second)
		h.wantOffsets("a", 0, 0, 3)

		// The next leader is not told of the unsynced tail either.
		h.follow("a", 2, 6)
		h.other.expectNothing(time.Second)
		release()
		h.other.expectAfter(0, "full wait=0 a-0@3/5")
	})
}

func TestTopicWithoutSyncsClaimsItsEnd(t *testing.T) {
	run(t, func(h *harness) {
		u := update("a", 1, 1, 5, 1, self)
		u.Config = map[string]string{"flush.messages": "1000"}
		h.apply(u)
		h.stallSyncs("a")
		h.next().reply(part{topic: "a", records: records(5, 0, 3)})
		h.expectAfter(0, "wait=500 a-0@3/5")
	})
}

func TestStuckDiskStopsOnlyItsPartitions(t *testing.T) {
	run(t, func(h *harness) {
		parked := h.start("a", "b")
		if path.Dir(h.log("a").Dir()) == path.Dir(h.log("b").Dir()) {
			h.t.Fatal("the partitions share a disk")
		}
		release := h.stallSyncs("a")
		parked.reply(part{topic: "a", records: records(5, 0, 1)}, part{topic: "b", records: records(5, 0, 1)})
		h.expectAfter(100*ms, "wait=10 b-0@1/5 forget a[0]").reply(part{topic: "b", records: records(5, 1, 2)})
		parked = h.expectAfter(0, "wait=10 b-0@2/5")
		release()
		parked.timeOut()

		// A disk that was slow is not waited for again, until it has been quick once.
		parked = h.expect("wait=500 a-0@1/5")
		release = h.stallSyncs("a")
		parked.reply(part{topic: "a", records: records(5, 1, 2)})
		parked = h.expectAfter(0, "wait=10 forget a[0]")
		release()
		parked.timeOut()
		h.expect("wait=500 a-0@2/5").reply(part{topic: "a", records: records(5, 2, 3)})
		h.expect("wait=500 a-0@3/5")
	}, twoDisks()...)
}

func twoDisks() []string { return []string{"log.dirs", "/disk1,/disk2"} }

func TestBlockedWriteStopsOnlyItsDisk(t *testing.T) {
	run(t, func(h *harness) {
		parked := h.start("a", "b")
		block := make(chan struct{})
		h.faults.Add(faultfs.Rule{Kind: faultfs.Write, Path: h.log("a").Dir(), Block: block})
		data := records(5, 0, 1)
		parked.reply(part{topic: "a", high: 1, records: data}, part{topic: "b", records: data})

		// This response must not overwrite the records that are still to be written.
		h.expectAfter(100*ms, "wait=10 b-0@1/5 forget a[0]").reply(part{topic: "b", records: records(5, 1, 4)})
		parked = h.expectAfter(0, "wait=10 b-0@4/5")
		close(block)
		parked.timeOut()
		h.expect("wait=500 a-0@1/5")
		h.wantOffsets("a", 0, 1, 1)

		file, err := h.disk.OpenRead(path.Join(h.log("a").Dir(), "00000000000000000000.log"))
		h.must(err)
		defer file.Close()
		stored := make([]byte, len(data))
		if _, err := file.ReadAt(stored, 0); err != nil || !bytes.Equal(stored, data) {
			h.t.Errorf("the log has %x, error %v; want %x", stored, err, data)
		}
	}, twoDisks()...)
}

func TestFullDiskIsReportedOnceAndRetried(t *testing.T) {
	run(t, func(h *harness) {
		c := h.start("a")
		makeRoom := h.faults.Add(faultfs.Rule{Kind: faultfs.Write, Path: "*.log", Err: syscall.ENOSPC})
		for range 20 {
			c.reply(part{topic: "a", high: 1, records: records(5, 0, 1)})
			c = h.expect("full wait=0 a-0@0/-1")
		}
		h.wantLogged("disk is full", 1)
		h.wantLogged("level=WARN", 0)
		h.wantStats(follower.Stats{MaxLag: 1, FailedPartitions: 1})
		makeRoom()
		c.reply(part{topic: "a", high: 1, records: records(5, 0, 1)})
		h.expect("wait=500 a-0@1/5")
	}, twoDisks()...)
}

func TestFailedSyncIsNeverClaimed(t *testing.T) {
	run(t, func(h *harness) {
		parked := h.start("a", "b")
		h.disturbSyncs("a", faultfs.Rule{Err: syscall.EIO})
		parked.reply(part{topic: "a", records: records(5, 0, 1)}, part{topic: "b", records: records(5, 0, 1)})
		h.expectAfter(0, "wait=11 b-0@1/5 forget a[0]").timeOut()
		for range 20 {
			c := h.next()
			if len(c.fetch().Topics) > 0 {
				h.t.Fatalf("request %q after the log went offline", c)
			}
			c.timeOut()
		}
	}, twoDisks()...)
}

func TestPowerCutLosesNothingThatWasClaimed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		random := rand.New(rand.NewPCG(1, 2))
		h := newHarness(t, crashfs.New(), "log.segment.bytes", "1048576")
		// Slow syncs would let a claim that does not wait overtake them.
		h.faults.Observe(func(op faultfs.Op) {
			if op.Kind == faultfs.Sync || op.Kind == faultfs.SyncAll {
				time.Sleep(ms)
			}
		})
		h.follow("a", 1, 100)
		for round := range int32(40) {
			c := h.next()
			claim := c.fetch().Topics[0].Partitions[0]
			policy := []crashfs.Policy{crashfs.LoseAll(), crashfs.Random()}[round%2]
			restarted := newHarness(t, h.disk.CrashClone(random, policy))
			restarted.follow("a", replica.NoLeader, 101)
			epoch, _, _ := restarted.log("a").EpochEnd(claim.LastFetchedEpoch)
			if end := restarted.log("a").EndOffset(); end < claim.FetchOffset || epoch != claim.LastFetchedEpoch {
				t.Fatalf("after %q and a power cut, the log ends at %d in epoch %d", c, end, epoch)
			}
			end := claim.FetchOffset + 1 + random.Int64N(8000)
			c.reply(part{topic: "a", high: claim.FetchOffset, records: records(round/3, claim.FetchOffset, end)})
		}
	})
}
