package integration_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/records/sharefetch"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
)

// startLoaded returns a share partition in which a worker holds offset 0, and nothing else is available.
func startLoaded(t *testing.T, more ...string) (*jobs, *worker) {
	t.Helper()
	j := startJobs(t, more...)
	j.write("first")
	holder := j.worker("holder")
	holder.wantFetch("0-0/1")
	return j, holder
}

func (j *jobs) waiters(n int, options ...option) (list []*brokertest.Exchange) {
	j.T.Helper()
	for i := range n {
		w := &worker{jobs: j, id: fmt.Sprint("waiter-", i)}
		list = append(list, w.call(options...).WantWaiting("no record is available"))
	}
	return list
}

func TestWaitersAreWokenOneAtATimeAndInOrder(t *testing.T) {
	j, _ := startLoaded(t)
	waiters := j.waiters(100, exactly(1))
	// A new session has the stored state read. If that ended after the write, it would give a second waiter its turn.
	waittest.For(t, func() bool { return !brokertest.Part[*sharefetch.Handler](j.Broker).Verifying("g") })
	j.write("a b c")
	for i := range 3 {
		for _, later := range waiters[i+1:] {
			later.WantWaiting("it is the turn of an earlier request")
		}
		wantResponse(t, waiters[i].Response(), fmt.Sprintf("%d-%[1]d/1", i+1))
	}
	j.write("d")
	wantResponse(t, waiters[3].Response(), "4-4/1")
	wantResponse(t, waiters[4].Expire().Response(), "")
}

func TestWaiterThatLeavesPassesItsTurnOn(t *testing.T) {
	j, holder := startLoaded(t)
	waiters := j.waiters(2)
	holder.wantAck(nil, acks(0, 0, release))
	wantResponse(t, waiters[0].Interrupt().Response(), "")
	wantResponse(t, waiters[1].Response(), "0-0/2")
}

func TestWaiterThatIsStuckDoesNotHoldRecordsBack(t *testing.T) {
	j, holder := startLoaded(t)
	waiters := j.waiters(2)
	holder.wantAck(nil, acks(0, 0, release))
	wantResponse(t, waiters[1].Expire().Response(), "0-0/2")
}

func TestEndOfAConnectionWakesAWaiter(t *testing.T) {
	j, holder := startLoaded(t)
	waiter := j.waiters(1)[0]
	holder.Send(holder.fetchRequest())
	brokertest.Must(t, holder.Conn.Close())
	wantResponse(t, waiter.Response(), "0-0/2")
}

func TestLockTimeoutWakesAWaiter(t *testing.T) {
	j, holder := startLoaded(t,
		"group.share.min.record.lock.duration.ms", "1000", "group.share.record.lock.duration.ms", "1000")
	j.configure("share.record.lock.duration.ms", "60000")
	r := j.worker("b").fetch()
	wantResponse(t, r, "0-0/2")
	holder.wantAck(kerr.InvalidRecordState, acks(0, 0, accept))
	if r.AcquisitionLockTimeoutMillis != 60000 || j.stats().LockTimeouts != 1 {
		t.Errorf("the lock lasts %d ms, with %+v", r.AcquisitionLockTimeoutMillis, j.stats())
	}
}

func TestRoomInTheWindowWakesAWaiter(t *testing.T) {
	j, holder := startLoaded(t, "group.share.partition.max.record.locks", "100")
	j.write(strings.Repeat("x ", 99), "next")
	holder.wantFetch("1-99/1")
	waiter := j.waiters(1)[0]
	holder.wantAck(nil, acks(1, 99, accept))
	waiter.WantWaiting("offset 0 holds the window")
	holder.wantAck(nil, acks(0, 0, accept))
	wantResponse(t, waiter.Response(), "100-100/1")
}

func TestHolderOfAFullWindowIsAnsweredEarly(t *testing.T) {
	j, holder := startLoaded(t, "group.share.partition.max.record.locks", "100")
	ahead := j.waiters(1)[0]
	fetch := holder.call().WantWaiting("no record is available")
	j.write(strings.Repeat("x ", 99), "beyond the window")
	wantResponse(t, ahead.Response(), "1-99/1")
	other := j.worker("other").call().WantWaiting("the window is full")
	if fetch.WantWaiting("time stands still").Left() >= kafkatest.Timeout || other.Left() < kafkatest.Timeout {
		t.Errorf("the holder waits for %v, and the other member for %v", fetch.Left(), other.Left())
	}
	holder.wantFetch("") // a fetch that finds the window full already
}

func TestMinBytes(t *testing.T) {
	j, holder := startLoaded(t)
	patient := j.waiters(2, func(r *kmsg.ShareFetchRequest) { r.MinBytes = 1000 })
	j.write("a")
	patient[0].WantWaiting("too few bytes")
	holder.wantFetch("1-1/1")
	j.write("b", strings.Repeat("c", 500))
	wantResponse(t, patient[0].Response(), "2-3/1")
	j.write("d")
	wantResponse(t, patient[1].WantWaiting("too few bytes").Expire().Response(), "4-4/1")
}

func TestWaiterOfAClosedSessionAcquiresNothing(t *testing.T) {
	j, holder := startLoaded(t)
	w := j.worker("a")
	waiter := w.call().WantWaiting("no record is available")
	w.close()
	j.write("a")
	wantResponse(t, waiter.Response(), "")
	holder.wantFetch("1-1/1")
}

func TestDeletedTopicEndsTheWait(t *testing.T) {
	j, holder := startLoaded(t)
	waiters := j.waiters(2)
	j.DeleteTopic(jobTopic)
	for _, w := range waiters {
		wantResponse(t, w.Response(), "UNKNOWN_TOPIC_ID")
	}
	holder.wantFetch("ack:UNKNOWN_TOPIC_ID UNKNOWN_TOPIC_ID", with(acks(0, 0, accept)))
	waittest.For(t, func() bool { return j.stats().Partitions == 0 })
}
