package sharestate

import (
	"math"
	"reflect"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

func initialize(stateEpoch int32, start int64) Request {
	return Request{OpInitialize, State{StateEpoch: stateEpoch, StartOffset: start}}
}

func read(leaderEpoch int32) Request { return Request{OpRead, State{LeaderEpoch: leaderEpoch}} }

func write(stateEpoch, leaderEpoch int32, start int64, complete int32, batches ...Batch) Request {
	return Request{OpWrite, State{stateEpoch, leaderEpoch, start, complete, batches}}
}

// commit runs a request to its end, and reports whether it wrote a record.
func commit(m *Machine, r Request) (reply Reply, wrote bool) {
	e := m.Handle(Instant{}, "waiter", r)
	if e.Write != nil {
		return m.Stored(Instant{}, e.Write.Seq, nil).Replies[0], true
	}
	return e.Replies[0], false
}

// started returns a machine at state epoch 3, leader epoch 5 and offset 10.
func started() *Machine {
	m := New(Key{Group: "g"}, &Config{UpdatesPerSnapshot: 500, WriteTimeout: time.Second})
	commit(m, initialize(3, 10))
	commit(m, read(5))
	return m
}

func TestRequestsThatChangeNothing(t *testing.T) {
	for name, c := range map[string]struct {
		request Request
		want    *kerr.Error
	}{
		"read by the same leader": {read(5), nil},
		"repeated initialization": {initialize(3, 0), nil},
		"read by an old leader":   {read(4), kerr.FencedLeaderEpoch},
		"write by an old leader":  {write(3, 4, 11, 0), kerr.FencedLeaderEpoch},
		"write to an old state":   {write(2, 5, 11, 0), kerr.FencedStateEpoch},
		"old initialization":      {initialize(2, 0), kerr.FencedStateEpoch},
		"negative leader epoch":   {read(-1), kerr.InvalidRequest},
		"negative state epoch":    {write(-1, 5, 11, 0), kerr.InvalidRequest},
		"negative start offset":   {initialize(4, -2), kerr.InvalidRequest},
		"negative offset":         {write(3, 5, 11, 0, Batch{-1, 12, Archived, 1}), kerr.InvalidRequest},
		"descending offsets":      {write(3, 5, 11, 0, Batch{13, 12, Archived, 1}), kerr.InvalidRequest},
		"last possible offset":    {write(3, 5, 11, 0, Batch{12, math.MaxInt64, Archived, 1}), kerr.InvalidRequest},
		"unknown state":           {write(3, 5, 11, 0, Batch{12, 12, 5, 1}), kerr.InvalidRequest},
		"negative delivery count": {write(3, 5, 11, 0, Batch{12, 12, Archived, -1}), kerr.InvalidRequest},
		"too many batches":        {write(3, 5, 11, 0, make([]Batch, MaxBatches+1)...), kerr.InvalidRequest},
	} {
		if reply, wrote := commit(started(), c.request); reply.Err != c.want || wrote {
			t.Errorf("%s: error %v, want %v; wrote: %t", name, reply.Err, c.want, wrote)
		}
	}
}

func TestDeletedStateIsUninitialized(t *testing.T) {
	m := started()
	commit(m, Request{Op: OpDelete})
	for _, r := range []Request{read(5), write(3, 5, 11, 0)} {
		if reply, _ := commit(m, r); reply.Err != kerr.InvalidRequest {
			t.Errorf("%+v: error %v", r, reply.Err)
		}
	}
	if reply, wrote := commit(m, Request{Op: OpDelete}); reply.Err != nil || wrote || m.Exists() {
		t.Errorf("second deletion: %+v, wrote %t, exists %t", reply, wrote, m.Exists())
	}
	if reply, _ := commit(m, Request{Op: OpReadSummary}); reply.Err != nil || reply.State.StartOffset != Unset {
		t.Errorf("summary: %+v", reply)
	}
	if reply, wrote := commit(m, initialize(1, 0)); reply.Err != nil || !wrote {
		t.Errorf("a new group with the same name cannot begin at a lower epoch: %+v", reply)
	}
}

func TestWriteOutlivesItsRequest(t *testing.T) {
	m := started()
	w := m.Handle(Instant{}, "writer", write(3, 5, 20, 0)).Write
	if reply, _ := commit(m, Request{Op: OpReadSummary}); reply.State.StartOffset != 10 {
		t.Errorf("a summary shows a write in flight: %+v", reply)
	}
	want := []Reply{{To: "writer", Err: kerr.CoordinatorNotAvailable}}
	if got := m.Tick(Instant{Timer: m.Next()}).Replies; !reflect.DeepEqual(got, want) {
		t.Errorf("after the timeout: %+v", got)
	}
	if got := m.Stored(Instant{}, w.Seq, nil).Replies; len(got) > 0 {
		t.Errorf("second reply: %+v", got)
	}
	if reply, _ := commit(m, read(5)); reply.State.StartOffset != 20 {
		t.Errorf("the write is lost: %+v", reply)
	}
}

func TestUnload(t *testing.T) {
	m := started()
	m.Handle(Instant{}, "waiter", write(3, 5, 20, 0))
	want := Reply{To: "waiter", Err: kerr.NotCoordinator}
	if got := m.Unload(Instant{}).Replies; !reflect.DeepEqual(got, []Reply{want}) {
		t.Errorf("waiting request: %+v", got)
	}
	if got, _ := commit(m, Request{Op: OpReadSummary}); !reflect.DeepEqual(got, want) {
		t.Errorf("later request: %+v", got)
	}
}

// The new start offset must not be applied to the state of the old epoch.
func TestReadBehindFailedInitialization(t *testing.T) {
	m := started()
	first, second := m.Handle(Instant{}, nil, initialize(4, 0)).Write, m.Handle(Instant{}, nil, read(6)).Write
	m.Stored(Instant{}, first.Seq, kerr.KafkaStorageError)
	m.Stored(Instant{}, second.Seq, nil)
	if reply, _ := commit(m, read(6)); reply.State.StateEpoch != 4 || reply.State.StartOffset != 0 {
		t.Errorf("%+v", reply.State)
	}
}

func TestSizeOfStateIsLimited(t *testing.T) {
	m, batches := started(), make([]Batch, MaxBatches)
	for i := range batches {
		offset := int64(2 * (MaxBatches + 5 - i)) // descending, which is the most work
		batches[i] = Batch{offset, offset, Acknowledged, 1}
	}
	if reply, _ := commit(m, write(3, 5, 10, 0, batches...)); reply.Err != nil {
		t.Fatal(reply)
	}
	if reply, _ := commit(m, write(3, 5, 10, 0, Batch{10, 10, Available, 1})); reply.Err != kerr.InvalidRequest {
		t.Errorf("one batch too many: %+v", reply)
	}
	if reply, _ := commit(m, write(3, 5, 11, 0)); reply.Err != nil {
		t.Errorf("a full state cannot move on: %+v", reply)
	}
	if size := len(m.Handle(Instant{}, nil, Request{Op: OpSnapshot}).Write.Record.Value); size > 1<<20 {
		t.Errorf("a snapshot has %d bytes", size)
	}
}
