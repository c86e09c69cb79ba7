package restore

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"gregor/broker/internal/backup"
	"gregor/internal/config/systemtopic"
	"gregor/internal/testkit/seedtest"
	"gregor/log/batch"
)

// modelRecord is a record of a coordinator's log. Its timestamp is its offset, which identifies it after a replay.
type modelRecord struct {
	offset    int64
	key       string
	tombstone bool
	producer  int64 // 0 outside of transactions
	fate      fate
}

type fate int

const (
	committed fate = iota
	aborted
	undecided
)

// modelLog is a log whose records know how their transactions end.
type modelLog struct {
	batches []byte
	records []modelRecord
	end     int64
}

func drawLog(t *testing.T, random *rand.Rand) *modelLog {
	l := new(modelLog)
	for range random.IntN(12) {
		producer := random.Int64N(3)
		if producer != 0 && random.IntN(3) == 0 {
			commit := random.IntN(2) == 0
			l.append(batch.AppendMarker(nil, batch.Producer{ID: producer}, 0, 0, commit), 1)
			l.decide(producer, commit)
			continue
		}
		l.write(t, random, producer)
	}
	return l
}

func (l *modelLog) write(t *testing.T, random *rand.Rand, producer int64) {
	options, state := batch.Options{}, committed
	if producer != 0 {
		options, state = batch.Options{Producer: &batch.Producer{ID: producer}, Transactional: true}, undecided
	}
	var w batch.Builder
	w.Reset(options)
	count := 1 + random.Int64N(2)
	for i := range count {
		r := modelRecord{
			offset: l.end + i, key: fmt.Sprint(random.IntN(3)), tombstone: random.IntN(4) == 0,
			producer: producer, fate: state,
		}
		value := []byte("value")
		if r.tombstone {
			value = nil
		}
		w.Append(r.offset, []byte(r.key), value)
		l.records = append(l.records, r)
	}
	stored, err := w.Finish(nil)
	if err != nil {
		t.Fatal(err)
	}
	l.append(stored, count)
}

func (l *modelLog) append(stored []byte, records int64) {
	batch.Stamp(stored, l.end, 0)
	l.batches = append(l.batches, stored...)
	l.end += records
}

func (l *modelLog) decide(producer int64, commit bool) {
	for i, r := range l.records {
		switch {
		case r.producer != producer || r.fate != undecided:
		case commit:
			l.records[i].fate = committed
		default:
			l.records[i].fate = aborted
		}
	}
}

// current returns the offsets of the state from start on, and of the records that open transactions would add to it.
func (l *modelLog) current(start int64, keepAll bool) (state, pending []int64) {
	for i, r := range l.records {
		replaces := func(later modelRecord) bool { return later.key == r.key && later.fate == committed }
		switch {
		case r.offset < start || r.fate == aborted:
		case !keepAll && slices.ContainsFunc(l.records[i+1:], replaces):
		case r.fate == undecided:
			pending = append(pending, r.offset)
		case keepAll || !r.tombstone:
			state = append(state, r.offset)
		}
	}
	return state, pending
}

func offsetsOf(records []backup.Record) (offsets []int64) {
	for _, r := range records {
		offsets = append(offsets, r.Timestamp)
	}
	return offsets
}

// A position that a replay drops makes a group read records again, and one that it invents makes a group skip some.
func TestReplayAgreesWithAModel(t *testing.T) {
	const committing, ongoing = 1, 2 // the producers
	for seed := range seedtest.Range(t, 2000) {
		random := seedtest.New(seed)
		l := drawLog(t, random)
		topic := []string{systemtopic.Offsets, systemtopic.ShareState}[random.IntN(2)]
		start := random.Int64N(2) * random.Int64N(l.end+1)
		r := newReplay(topic, start)
		if err := r.write(l.batches); err != nil {
			t.Fatal(err)
		}
		state := offsetsOf(r.records([]int64{committing}))
		pending := offsetsOf(r.pending(map[int64]int16{ongoing: 0})[ongoing])

		l.decide(committing, true)
		wantState, wantPending := l.current(start, topic == systemtopic.ShareState)
		if !slices.Equal(state, wantState) || !slices.Equal(pending, wantPending) {
			t.Fatalf("%s from offset %d has the state %v and the pending records %v, want %v and %v; the log is %+v",
				topic, start, state, pending, wantState, wantPending, l.records)
		}
	}
}
