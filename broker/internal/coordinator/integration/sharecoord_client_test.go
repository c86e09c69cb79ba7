package integration_test

import (
	"context"
	"math/rand/v2"
	"reflect"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker"
	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// exercise makes every kind of call for a key of newKeys, and leaves it deleted.
func exercise(t testing.TB, n node, key sharestate.Key) {
	t.Helper()
	change, done, keys := accepted(7), make(chan *kerr.Error, 1), []sharestate.Key{key}
	change.StartOffset, change.DeliveryCompleteCount = 5, 1
	n.client.Write(key, change, func(err *kerr.Error) { done <- err })
	wantError(t, "write", await(t, done), nil)
	want := sharestate.State{
		StateEpoch: 1, LeaderEpoch: 2, StartOffset: 5, DeliveryCompleteCount: sharestate.Unset, Batches: change.Batches,
	}
	if got, err := n.read(key, 2); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("read: %+v, %v", got, err)
	}
	want.DeliveryCompleteCount, want.Batches = 1, nil
	if got := n.client.ReadSummary(t.Context(), keys)[0]; got.Err != nil || !reflect.DeepEqual(got.State, want) {
		t.Errorf("summary: %+v", got)
	}
	wantError(t, "write of the old leader", await(t, n.accept(key, 8)), kerr.FencedLeaderEpoch)
	n.initialize(2, key)
	change.LeaderEpoch = 2
	n.client.Write(key, change, func(err *kerr.Error) { done <- err })
	wantError(t, "write to the old state", await(t, done), kerr.FencedStateEpoch)
	wantError(t, "deletion", n.client.Delete(t.Context(), keys)[0], nil)
	wantError(t, "write to a deleted state", await(t, n.accept(key, 8)), kerr.InvalidRequest)
	key.Partition = 1000
	wantError(t, "write to an unknown partition", await(t, n.accept(key, 8)), kerr.UnknownTopicOrPartition)
	key.Group = ""
	wantError(t, "write without a group", await(t, n.accept(key, 8)), kerr.InvalidRequest)
}

func TestLocalCalls(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		n := start(t, t.TempDir())
		if n.Topic(replica.ShareStateTopic) != nil {
			t.Error("the topic exists before its first use")
		}
		exercise(t, n, n.newKeys("t", 1)[0])
		waittest.Until(t, func() error { return waittest.Equal(n.coordinator().Stored(), 0) })
	})
}

func TestWritesWaitForTheSyncInOrder(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, faults := brokertest.StartWithoutCommitLog(t, settings()...)
		n := nodeOf(b)
		key := n.newKeys("t", 1)[0]
		gate, entered := make(chan struct{}), make(chan struct{}, 1000)
		faults.Add(faultfs.Rule{Match: brokertest.SyncsRecords, Block: gate, Entered: entered})
		const writes = 200
		var completed atomic.Int64
		for offset := range int64(writes) {
			end := n.stateLog().EndOffset()
			n.client.Write(key, accepted(offset), func(err *kerr.Error) {
				if before := completed.Add(1) - 1; err != nil || before != offset {
					t.Errorf("write %d completes after %d others, error %v", offset, before, err)
				}
			})
			if offset < 3 { // these are appended while the sync of the first hangs
				waittest.For(t, func() bool { return n.stateLog().EndOffset() > end })
			}
		}
		invalid := n.accept(key, -1)
		<-entered
		if done := completed.Load(); done > 0 {
			t.Errorf("%d writes are answered before their sync", done)
		}
		close(gate)
		wantError(t, "an invalid write behind valid ones", await(t, invalid), kerr.InvalidRequest)
		n.wantAccepted(key, writes-1)
	})
}

func TestQueuedWritesBecomeOneRecord(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		n := start(t, t.TempDir())
		key := n.newKeys("t", 1)[0]
		end, last := n.stateLog().EndOffset(), make(chan (<-chan *kerr.Error))
		n.client.Write(key, accepted(0), func(*kerr.Error) { // the next calls wait until this returns
			for offset := range int64(99) {
				n.accept(key, offset)
			}
			last <- n.accept(key, 99)
		})
		wantError(t, "write", await(t, <-last), nil)
		if records := n.stateLog().EndOffset() - end; records != 2 {
			t.Errorf("%d records, want 2", records)
		}
		n.wantAccepted(key, 99)
	})
}

func TestFullDisk(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, faults := brokertest.StartFaulty(t, t.TempDir(), settings()...)
		n := nodeOf(b)
		key := n.newKeys("t", 1)[0]
		full := faultfs.Rule{Kind: faultfs.Write, Path: replica.ShareStateTopic, Err: syscall.ENOSPC}
		makeRoom := faults.Add(full)
		n.client.SetRetryFor(0)
		wantError(t, "write", await(t, n.accept(key, 5)), kerr.CoordinatorNotAvailable)
		makeRoom()

		n.client.SetRetryFor(kafkatest.Timeout)
		full.Times = 3
		faults.Add(full)
		wantError(t, "write that is retried", await(t, n.accept(key, 0)), nil)
		n.wantAccepted(key, 0)
	})
}

func TestCallsEnd(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, faults := brokertest.StartFaulty(t, t.TempDir(), settings()...)
		n := nodeOf(b)
		keys := n.newKeys("t", 1)
		ctx, cancel := context.WithCancel(t.Context())
		faults.Add(faultfs.Rule{Kind: faultfs.Write, Path: replica.ShareStateTopic, Err: syscall.ENOSPC,
			Match: func(faultfs.Op) bool { cancel(); return true }})
		wantError(t, "canceled call", n.client.Delete(ctx, keys)[0], kerr.CoordinatorNotAvailable)
		waiting := n.accept(keys[0], 0)
		n.client.Stop()
		wantError(t, "call at the stop", await(t, waiting), kerr.CoordinatorNotAvailable)
		wantError(t, "call after the stop", await(t, n.accept(keys[0], 0)), kerr.CoordinatorNotAvailable)
	})
}

func TestManyKeysInOneCall(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		n := start(t, t.TempDir(), "share.coordinator.state.topic.num.partitions", "3")
		keys := make([]sharestate.Key, 3000)
		for i, id := 0, n.Dial().CreateTopic("t", 1).TopicID; i < len(keys); i++ {
			keys[i] = sharestate.Key{Group: string(rune(0x100 + i)), TopicID: id}
		}
		n.initialize(4, keys...)
		for i, s := range n.client.ReadSummary(t.Context(), keys) {
			if s.Err != nil || s.StateEpoch != 4 {
				t.Fatalf("summary %d: %+v", i, s)
			}
		}
	})
}

// The power fails at a random call of the disk while writes and pruning go on. What was answered before must be there.
func TestPowerCuts(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir, disk, r := t.TempDir(), crashfs.New(), rand.New(rand.NewPCG(1, 2))
		var keys []sharestate.Key
		var acknowledged [3]atomic.Int64 // the start offset of each key
		for range 12 {
			faults := faultfs.New(disk)
			n := nodeOf(brokertest.New(t, broker.Config{FS: faults}, dir, settings(
				"share.coordinator.state.topic.segment.bytes", "2000",
				"share.coordinator.snapshot.update.records.per.snapshot", "5")...).MustStart())
			if keys == nil {
				keys = n.newKeys("t", int32(len(acknowledged)))
			}
			for i, s := range n.client.ReadSummary(t.Context(), keys) {
				if want := acknowledged[i].Load(); s.Err != nil || s.StartOffset < want {
					t.Fatalf("partition %d has %+v, but %d was acknowledged", i, s, want)
				}
			}
			var calls atomic.Int64
			var cutting, cut atomic.Bool
			before, limit := disk, 20+r.Int64N(150)
			faults.Observe(func(faultfs.Op) {
				if calls.Add(1) == limit {
					cutting.Store(true)
					disk = before.CrashClone(r, crashfs.Random())
					cut.Store(true)
				}
			})
			var writers sync.WaitGroup
			for i, key := range keys {
				writers.Go(func() {
					for offset, done := acknowledged[i].Load()+1, make(chan *kerr.Error, 1); !cut.Load(); offset++ {
						if offset%10 == 0 {
							n.coordinator().PruneSoon()
						}
						n.client.Write(key, sharestate.State{StateEpoch: 1, StartOffset: offset}, func(err *kerr.Error) { done <- err })
						if err := <-done; err == nil && !cutting.Load() {
							acknowledged[i].Store(offset)
						}
					}
				})
			}
			writers.Wait()
			n.Kill()
		}
		if acknowledged[0].Load()+acknowledged[1].Load()+acknowledged[2].Load() == 0 {
			t.Error("no write was acknowledged")
		}
	})
}

func TestLocalSummariesNeedNoLane(t *testing.T) {
	n := start(t, t.TempDir())
	keys := n.newKeys("t", 20)
	waittest.For(t, func() bool { // the broker's own work allocates too
		return testing.AllocsPerRun(1, func() { n.client.ReadSummary(t.Context(), keys) }) < float64(6*len(keys))
	})
}
