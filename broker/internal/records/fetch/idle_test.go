package fetch

import (
	"testing"
	"testing/synctest"
	"time"

	"gregor/broker/internal/records/fetch/sessioncache"
	"gregor/broker/internal/replication/isr"
	"gregor/log/vfs/faultfs"
)

// openSession returns a client that has been told all about the first n partitions of topic r, which are empty.
func (b *leader) openSession(replicaID, n int32) *client {
	c := b.newClient(17, replicaID)
	for i := range n {
		c.name("r", i, 0)
	}
	wantRecords(b.t, c.send(0).receive())
	return c
}

func TestWorkDoesNotGrowWithIdlePartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const partitions, busy = 200, 77
		b := newLeader(t)
		b.elect("r", 0, partitions-1, 0, 1, 0, 1)
		follower, consumer := b.openSession(1, partitions), b.openSession(consumerID, partitions)
		b.checkFollowers()
		for offset := range int64(5) {
			follower.send(time.Minute)
			consumer.send(time.Minute)
			must(t, write(b.partition("r", busy), nil))
			if consumer.woken.Load() {
				t.Error("the consumer is woken for a record that it cannot read yet")
			}
			wantRecords(t, follower.receive(), busy)
			follower.name("r", busy, offset+1)
			wantRecords(t, follower.send(0).receive())
			wantRecords(t, consumer.receive(), busy)
			consumer.name("r", busy, offset+1)

			if f, c, checks := len(follower.fetch.parts), len(consumer.fetch.parts), b.checkFollowers(); f != 1 || c != 1 || checks != 1 {
				t.Fatalf("the follower has read %d partitions and the consumer %d, and %d were checked; want 1 each", f, c, checks)
			}
		}
		if checks := b.checkFollowers(); checks != 0 {
			t.Errorf("%d idle partitions were checked", checks)
		}
	})
}

func TestSessionSpeaksOnlyForPartitionsThatItStillHas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newLeader(t)
		b.elect("r", 0, 2, 0, 1, 0, 1)
		kept, forgotten, stuck := b.partition("r", 0), b.partition("r", 1), b.partition("r", 2)
		follower := b.openSession(1, 3)
		follower.forget("r", forgotten.Index)
		must(t, write(stuck, nil))
		for range 10 {
			time.Sleep(maxLag / 2)
			wantRecords(t, follower.send(0).receive(), stuck.Index)
		}
		must(t, write(kept, nil))
		must(t, write(forgotten, nil))
		b.checkFollowers()
		if p := kept.Proposal(); p != nil {
			t.Errorf("a follower that was idle is to leave the ISR: %+v", p)
		}
		for _, p := range []*isr.Proposal{forgotten.Proposal(), stuck.Proposal()} {
			if p == nil || p.Leaving[1] != isr.Lagging {
				t.Errorf("the proposal is %+v, want the follower to leave", p)
			}
		}
	})
}

func TestIdleSessionWaitsForSyncOfAcknowledgedRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newLeader(t)
		b.elect("r", 0, 1, 0, 1, 0)
		consumer := b.openSession(consumerID, 2)
		held := make(chan struct{})
		for _, kind := range []faultfs.Kind{faultfs.Sync, faultfs.SyncAll} {
			b.fs.Add(faultfs.Rule{Kind: kind, Block: held})
		}
		must(t, write(b.partition("r", 1), nil))
		early := consumer.send(0).receive()
		close(held)
		synctest.Wait()
		if early == nil {
			early = consumer.receive()
		}
		wantRecords(t, early, 1)
	})
}

func TestSweepFindsChangeThatWasNotReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const partitions, step = 40, sessioncache.SweepInterval / 10
		b := newLeader(t)
		b.elect("r", 0, partitions-1, 0, 1, 0)
		p := b.partition("r", partitions-1)
		consumer := b.openSession(consumerID, partitions)
		must(t, write(p, nil))
		consumer.name("r", p.Index, 1)
		consumer.send(0).receive()

		must(t, p.Log.MoveStart(1)) // without WakeAll
		for range 2 * sessioncache.SweepInterval / step {
			time.Sleep(step)
			resp := consumer.send(0).receive()
			if n := len(consumer.fetch.parts); n > partitions/10+1 {
				t.Fatalf("one request has read %d partitions", n)
			}
			if len(resp.Topics) > 0 && resp.Topics[0].Partitions[0].LogStartOffset == 1 {
				return
			}
		}
		t.Error("the consumer has not been told of the log start")
	})
}
