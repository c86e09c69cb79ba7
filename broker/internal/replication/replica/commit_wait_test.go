package replica_test

import (
	"errors"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/replica"
	"gregor/log"
	"gregor/log/vfs/faultfs"
)

func (n *node) delete(p *replica.Partition) {
	stop := replica.Stop{TopicPartition: p.ID(), Epoch: replica.EpochDeleting, Delete: true}
	must(n.t, n.StopReplicas([]replica.Stop{stop})[0])
}

func (n *node) failDisk(p *replica.Partition) {
	n.fs.Add(faultfs.Rule{Kind: faultfs.Sync, Err: syscall.EIO})
	n.fs.Add(faultfs.Rule{Kind: faultfs.SyncAll, Err: syscall.EIO})
	n.write(p)
}

func TestWhateverEndsACommitWaitWakesIt(t *testing.T) {
	type partition = *replica.Partition
	for name, c := range map[string]struct {
		event func(*node, partition)
		want  error // nil for a commit
	}{
		"the follower fetches": {func(n *node, p partition) { n.fetch(p, 1, 2) }, nil},
		"the follower is reassigned away": {func(n *node, _ partition) {
			s := alone(self)
			s.LeaderEpoch = 2
			n.leaderAndISR(s)
		}, nil},
		"too few replicas": {func(_ *node, p partition) { p.SetISR(1, 11, []int32{1}) }, kerr.NotEnoughReplicasAfterAppend},
		"another leader":   {func(n *node, _ partition) { n.leaderAndISR(state(2, 2, 1, 2)) }, kerr.NotLeaderForPartition},
		"deactivation":     {func(n *node, p partition) { n.Deactivate(p) }, kerr.NotLeaderForPartition},
		"deletion":         {(*node).delete, kerr.NotLeaderForPartition},
		"a failed disk":    {(*node).failDisk, log.ErrOffline},
		"shutdown":         {func(n *node, _ partition) { must(n.t, n.dirs.Close()) }, log.ErrClosed},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(t *testing.T, n *node) {
				p := n.leaderAndISR(state(self, 1, 1, 2))
				n.setMinISR(p, 2)
				written, woken := n.write(p), make(log.Signal, 1)
				if committed, err := p.WatchCommit(woken, written); committed || err != nil || len(woken) > 0 {
					t.Fatalf("before the event: committed %v, error %v, %d wake-ups", committed, err, len(woken))
				}
				c.event(n, p)
				synctest.Wait()
				want(t, "wake-ups", len(woken), 1)

				again := make(log.Signal, 1)
				committed, err := p.WatchCommit(again, written)
				wantError(t, "result", err, c.want)
				want(t, "committed", committed, c.want == nil)
				p.Log.WakeAll()
				want(t, "wake-ups after a result", len(again), 0)
			})
		})
	}
}

func TestChangeOfLeaderRightAfterTheCheckIsNotMissed(t *testing.T) {
	inCluster(t, func(t *testing.T, n *node) {
		p, woken := n.leaderAndISR(state(self, 1, 1, 2)), make(log.Signal, 1)
		_, err := p.WatchCommitWithRace(woken, n.write(p), func() { n.leaderAndISR(state(2, 2, 1, 2)) })
		must(t, err)
		want(t, "wake-ups", len(woken), 1)
	})
}

func TestReplacedRecordIsNeverCommitted(t *testing.T) {
	inCluster(t, func(t *testing.T, n *node) {
		p := n.leaderAndISR(state(self, 1, 1, 2))
		kept, lost := n.write(p), n.write(p)
		n.fetch(p, 1, 2)

		follower := n.leaderAndISR(state(2, 2, 1, 2)).Leadership().Follower
		must(t, n.dirs.Truncate(p.ID(), follower, 1))
		_, err := follower.Append(oneRecord(1, 2), log.CopyOptions{})
		must(t, errors.Join(err, p.Log.Flush(), follower.SetHighWatermark(2)))
		n.leaderAndISR(state(self, 3, 1, 2))
		want(t, "high watermark", p.Log.HighWatermark(), 2)

		committed, err := p.WatchCommit(make(log.Signal, 1), kept)
		want(t, "the first record is committed", committed && err == nil, true)
		_, err = p.WatchCommit(make(log.Signal, 1), lost)
		wantError(t, "the second record", err, kerr.NotLeaderForPartition)
	})
}

func TestWatchHighWatermark(t *testing.T) {
	inCluster(t, func(t *testing.T, n *node) {
		p, woken := n.leaderAndISR(state(self, 1, 1, 2)), make(log.Signal, 1)
		watch := func(what string, end int64, wantReached bool, wantErr error) {
			t.Helper()
			reached, err := p.WatchHighWatermark(woken, end)
			wantError(t, what, err, wantErr)
			want(t, what, reached, wantReached)
		}
		n.write(p)
		watch("before the fetch", 1, false, nil)
		n.fetch(p, 1, 2)
		want(t, "wake-ups", len(woken), 1)
		watch("after the fetch", 1, true, nil)
		n.failDisk(p)
		watch("on a failed disk", 2, false, log.ErrOffline)
		n.leaderAndISR(state(2, 2, 2))
		watch("on a follower", 1, false, kerr.NotLeaderForPartition)
		n.Delete(p.Topic)
		watch("in a deleted topic", 1, false, kerr.UnknownTopicOrPartition)
	})
}

func TestWaitingForACommitAllocatesNothing(t *testing.T) {
	inCluster(t, func(t *testing.T, n *node) {
		p := n.leaderAndISR(state(self, 1, 1, 2))
		written, woken := n.write(p), make(log.Signal, 1)
		want(t, "allocations", testing.AllocsPerRun(100, func() { _, _ = p.WatchCommit(woken, written) }), 0)
	})
}

// Every producer must get a result. One that stays blocked makes synctest report a deadlock.
func TestProducersWhileLeadershipMoves(t *testing.T) {
	inCluster(t, func(t *testing.T, n *node) {
		p := n.leaderAndISR(state(self, 0, 1, 2))
		var committed, rejected atomic.Int64
		produce := func() {
			written, err := tryAppend(p)
			for done, woken := false, make(log.Signal, 1); err == nil; <-woken {
				if done, err = p.WatchCommit(woken, written); done {
					committed.Add(1)
					want(t, "below the high watermark", written.LastOffset < p.Log.HighWatermark(), true)
					return
				} else if err != nil {
					break
				}
			}
			rejected.Add(1)
			want(t, err.Error(), errors.Is(err, log.ErrNotLeader) || errors.Is(err, kerr.NotLeaderForPartition), true)
		}
		const rounds, producers = 200, 4
		for round := range int32(rounds) {
			var running sync.WaitGroup
			for range producers {
				running.Go(produce)
			}
			if round%2 == 0 {
				synctest.Wait() // these rounds commit, the others race with the change of leader
				n.fetch(p, p.Log.EndOffset(), 2)
				running.Wait()
			}
			running.Go(func() { _ = p.NoteFetch(claim(2, 2*round, p.Log.EndOffset()), time.Now()) })
			n.leaderAndISR(state(2, 2*round+1, 1, 2))
			running.Wait()
			n.leaderAndISR(state(self, 2*round+2, 1, 2))
		}
		if committed.Load() < rounds*producers/2 {
			t.Errorf("%d writes were committed and %d rejected", committed.Load(), rejected.Load())
		}
	})
}

func TestTransferStopsEarlyAcknowledgements(t *testing.T) {
	inCluster(t, func(t *testing.T, n *node) {
		p := n.leaderAndISR(state(self, 1, 1, 2))
		want(t, "acknowledged", p.Acknowledge(7) && p.Acknowledge(5), true)
		want(t, "end that the next leader needs", p.BeginTransfer(time.Second), 7)
		want(t, "acknowledged during the transfer", p.Acknowledge(8), false)
		time.Sleep(time.Second)
		want(t, "acknowledged after a transfer that did not happen", p.Acknowledge(9), true)

		p.BeginTransfer(time.Hour)
		n.leaderAndISR(state(2, 2, 1, 2))
		n.leaderAndISR(state(self, 3, 1, 2))
		want(t, "acknowledged in the next leadership", p.Acknowledge(1), true)
		want(t, "end in the next leadership", p.BeginTransfer(0), 1)
		n.Deactivate(p)
		want(t, "acknowledged by a former leader", p.Acknowledge(2), false)
	})
}

func TestReadersWaitForAcknowledgedRecordsUntilTheDiskStalls(t *testing.T) {
	onSingleBroker(t, func(t *testing.T, n *node) {
		must(t, n.Create([]controller.Topic{topic("t", 1, alone(self))}))
		p, release := n.partition("t", 0), n.holdSyncs()
		p.Acknowledge(n.write(p).LastOffset + 1)
		end, unsynced := p.AcknowledgedEnd()
		want(t, "end", end, 1)
		want(t, "unsynced", unsynced, true)

		p.NoteStall(kerr.NotLeaderForPartition)
		want(t, "stalled without a timeout", p.Stalled(), false)
		p.NoteStall(kerr.RequestTimedOut)
		want(t, "stalled after a timeout", p.Stalled(), true)
		release()
		_, unsynced = p.AcknowledgedEnd()
		want(t, "stalled or unsynced after the sync", p.Stalled() || unsynced, false)
	})
}
