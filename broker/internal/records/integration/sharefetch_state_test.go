package integration_test

import (
	"math/rand/v2"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker"
	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/records/sharefetch"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

func TestAnsweredAcknowledgementsSurviveAPowerCut(t *testing.T) {
	t.Parallel()
	dir, disk := t.TempDir(), crashfs.New()
	b := brokertest.New(t, broker.Config{FS: disk}, dir, settings()...).MustStart()
	j := create(b, b.Dial(), 1)
	j.write("a b c d e", "f")
	w := j.worker("a")
	w.wantFetch("0-4/1", atMost(5))
	w.wantAck(nil, acks(0, 1, accept, release))
	w.wantFetch("1-1/2 5-5/1", with(acks(3, 4, reject, accept)))
	disk = disk.CrashClone(rand.New(rand.NewPCG(1, 1)), crashfs.LoseAll())
	b.Kill()

	j = open(brokertest.New(t, broker.Config{FS: disk}, dir, settings()...).MustStart())
	w = &worker{Client: j.Dial(), jobs: j, id: w.id, epoch: w.epoch}
	w.wantAck(kerr.ShareSessionNotFound, acks(5, 5, accept))
	w.epoch = 0
	w.wantFetch("1-1/2 2-2/1 5-5/1")
}

func TestRestartDoesNotCountADeliveryInProgress(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	b := brokertest.Start(t, dir, settings()...)
	j := create(b, b.Dial(), 1)
	j.write("a b c")
	w := j.worker("a")
	w.wantFetch("0-2/1")
	w.wantAck(nil, acks(0, 1, release, accept))
	b.Stop()
	open(brokertest.Start(t, dir, settings()...)).worker("a").wantFetch("0-0/2 2-2/1")
}

func startFaulty(t *testing.T, more ...string) (*jobs, *faultfs.FS) {
	t.Helper()
	t.Parallel()
	b, faults := brokertest.StartFaulty(t, t.TempDir(), settings(more...)...)
	return create(b, b.Dial(), 1), faults
}

// blockSyncs holds all syncs until the result is called.
func blockSyncs(t testing.TB, faults *faultfs.FS) (resume func()) {
	block := make(chan struct{})
	faults.Add(faultfs.Rule{Kind: faultfs.Sync, Block: block})
	faults.Add(faultfs.Rule{Kind: faultfs.SyncAll, Block: block})
	resume = sync.OnceFunc(func() { close(block) })
	t.Cleanup(resume)
	return resume
}

func TestAcknowledgementWaitsForItsSyncWhileRecordsAreAcquired(t *testing.T) {
	j, faults := startFaulty(t, "group.share.partition.max.record.locks", "100")
	j.write(strings.Repeat("x ", 100), "a", "b")
	a := j.worker("a")
	a.wantFetch("0-99/1")
	resume := blockSyncs(t, faults)
	fetch := a.call(atMost(1), with(acks(0, 49, accept))).WantWaiting("the acknowledgement is not synced")
	ack := j.Call(2, a.ackRequest(acks(50, 99, accept))).WantWaiting("the acknowledgement is not synced")
	j.worker("b").wantFetch("101-101/1")
	resume()
	wantResponse(t, fetch.Response(), "100-100/1")
	kafkatest.WantCode(t, "acknowledging", ackCode(ack.Response()), nil)
}

func TestUnsyncedRecordsAreNotDelivered(t *testing.T) {
	j, faults := startFaulty(t)
	j.write("a")
	w := j.worker("a")
	w.wantFetch("0-0/1")
	resume := blockSyncs(t, faults)
	j.admin.Send(kafkatest.ProduceRequest(jobTopic, 0, 0, kafkatest.Batch(t, 0, recordsOf("b", kafkatest.NowMillis())...)))
	waittest.For(t, func() bool { return j.Partition(jobTopic, 0).Log.EndOffset() == 2 })
	w.wantFetch("", noWait)
	resume()
	w.wantFetch("1-1/1")
}

func TestAcknowledgementOutlastsAFullDisk(t *testing.T) {
	j, faults := startFaulty(t)
	j.write("a")
	w := j.worker("a")
	w.wantFetch("0-0/1")
	faults.Add(faultfs.Rule{Kind: faultfs.Write, Path: "__share_group_state", Err: syscall.ENOSPC, Times: 2})
	w.wantAck(nil, acks(0, 0, accept))
	if got := j.storedStart(); got != 1 {
		t.Errorf("the stored start offset is %d", got)
	}
}

func TestAcknowledgementThatCannotBeStoredFails(t *testing.T) {
	j, w := startLoaded(t)
	j.store().Stop() // fails calls as it does when its retries have run out
	w.wantAck(kerr.CoordinatorNotAvailable, acks(0, 0, release))
	w.wantFetch("ack:COORDINATOR_NOT_AVAILABLE", noWait, with(acks(0, 0, accept)))
}

func TestFailedReadLocksNothing(t *testing.T) {
	j, faults := startFaulty(t)
	j.write("a")
	repair := faults.Add(faultfs.Rule{Kind: faultfs.Read, Path: jobTopic + "-0", Err: syscall.EIO})
	w := j.worker("a")
	w.wantFetch("KAFKA_STORAGE_ERROR")
	repair()
	w.wantFetch("0-0/1")
}

func TestFailedDiskEndsTheWait(t *testing.T) {
	j, faults := startFaulty(t)
	j.write("a")
	j.worker("a").wantFetch("0-0/1")
	waiters := j.waiters(2)
	faults.Add(faultfs.Rule{Kind: faultfs.Write, Path: jobTopic + "-0", Err: syscall.EIO})
	j.admin.Produce(jobTopic, 0, kafkatest.Batch(t, 0, recordsOf("b", kafkatest.NowMillis())...))
	for _, w := range waiters {
		wantResponse(t, w.Response(), "KAFKA_STORAGE_ERROR")
	}
	j.Kill()
}

// A member that is fenced from its group may keep its session, and with it the share partition.
func TestAlteredStateIsNoticed(t *testing.T) {
	j, w := startLoaded(t)
	reloaded := func() {
		t.Helper()
		next := j.worker("next")
		next.wantFetch("0-0/1")
		next.wantAck(nil, acks(0, 0, accept))
	}
	j.initialize(2, 0)
	w.wantAck(kerr.NotLeaderForPartition, acks(0, 0, accept))
	reloaded()

	j.initialize(3, 0) // with nothing left to acknowledge
	reloaded()

	if err := j.store().Delete(t.Context(), []sharestate.Key{j.key(0)})[0]; err != nil {
		t.Fatal(err)
	}
	j.initialize(3, 0)
	reloaded()
}

func TestUnusedSharePartitionIsUnloaded(t *testing.T) {
	j, w := startLoaded(t)
	wantLoaded := func(why string, want int) {
		t.Helper()
		brokertest.Part[*sharefetch.Handler](j.Broker).PassIdleTimeout("g")
		if got := j.stats().Partitions; got != want {
			t.Fatalf("%s: %d share partitions are loaded", why, got)
		}
	}
	wantLoaded("a record is locked", 1)
	w.wantAck(nil, acks(0, 0, accept))
	waiter := j.waiters(1)[0]
	wantLoaded("a fetch waits", 1)
	waiter.Expire().Response()
	wantLoaded("the sessions are idle", 0)
	j.write("a")
	w.wantFetch("1-1/1")
}

func TestLeaderEpochs(t *testing.T) {
	j, w := startLoaded(t)
	j.write("a b")
	w.wantFetch("1-2/1")
	j.SetLeader(jobTopic, 0, j.NodeID(), 1)
	w.wantAck(nil, acks(0, 0, accept))

	waiter := j.waiters(1)[0]
	j.SetLeader(jobTopic, 0, j.NodeID(), 3) // another broker may have led in between
	wantResponse(t, waiter.Response(), "NOT_LEADER_FOR_PARTITION")
	w.wantFetch("1-2/1")

	j.AddNeighbour()
	j.SetLeader(jobTopic, 0, brokertest.Neighbour, 4)
	r := w.fetch(with(acks(1, 2, accept)))
	wantResponse(t, r, "ack:NOT_LEADER_FOR_PARTITION NOT_LEADER_FOR_PARTITION")
	hint := r.Topics[0].Partitions[0].CurrentLeader
	if hint.LeaderID != brokertest.Neighbour || hint.LeaderEpoch != 4 || r.NodeEndpoints[0].Host != "there" {
		t.Errorf("the hint is %+v at %+v", hint, r.NodeEndpoints)
	}
	if got := j.stats().Partitions; got != 0 {
		t.Errorf("%d share partitions are loaded", got)
	}
}

func TestShareFetchFailover(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.StartCluster(t, 3, settings()...)
		c.CreateTopic(jobTopic, []int32{1, 2, 0})
		c.CreateTopic("__share_group_state", []int32{1, 0, 2})
		j := open(c.Brokers[1])
		j.initialize(1, 0)
		j.write("a b c")
		w := j.worker("a")
		w.wantFetch("0-2/1")
		w.wantAck(nil, acks(0, 2, accept, release, accept))
		j.Kill()

		j = open(c.Leader(jobTopic, 0))
		w = j.worker("a")
		w.wantFetch("1-1/2")
		w.wantAck(nil, acks(1, 1, accept))
		if got := j.storedStart(); got != 3 {
			t.Errorf("the stored start offset is %d", got)
		}
	})
}
