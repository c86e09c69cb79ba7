package sharepartition

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"gregor/broker/internal/coordinator/sharecoord/sharestate"
)

// model knows, offset by offset, what members were told and what the share coordinator has stored.
type model struct {
	testing.TB
	seed     uint64
	config   Config
	now      time.Duration
	log      []Batch
	logStart int64
	records  []record

	storedStart    int64
	storedComplete int32
	durableStart   int64 // the highest start offset of which the partition knows that it is stored
}

type record struct {
	kind   BatchKind // Skipped once it is compacted away
	stored sharestate.Batch

	count      int16 // of the last delivery, as far as the partition can know
	deliveries int
	forgiven   int // deliveries that were under way at a reload
	holder     string
	deadline   time.Duration
	writing    bool // an acknowledgement waits for its answer

	askedAccept, askedReject bool // whatever the answer was
	accepted, rejected       bool // with an answer without an error
	lettered                 bool
}

func newModel(t *testing.T, seed uint64, config Config) *model {
	return &model{TB: t, seed: seed, config: config}
}

func (m *model) Fatalf(format string, args ...any) {
	m.Helper()
	m.TB.Fatalf("seed %d: %s", m.seed, fmt.Sprintf(format, args...))
}

func (m *model) appendBatch(kind BatchKind, size int64) {
	first := int64(len(m.records))
	m.log = append(m.log, Batch{first, first + size - 1, kind})
	for range size {
		m.records = append(m.records, record{kind: kind})
	}
}

func (m *model) compact(i int) {
	for offset := m.log[i].First; offset <= m.log[i].Last; offset++ {
		m.records[offset].kind = Skipped
	}
	m.log = slices.Delete(m.log, i, i+1)
}

// deliver checks that the records may be delivered, and notes who holds them.
func (m *model) deliver(f Fetch, acquired []Acquired) {
	var total, next int64
	var lastTry bool
	for _, a := range acquired {
		if a.First < max(next, f.Batches[0].First) || a.Last < a.First || a.Last > f.Batches[len(f.Batches)-1].Last {
			m.Fatalf("%v is out of order, or not within %v", acquired, f.Batches)
		}
		next, total = a.Last+1, total+a.Last-a.First+1
		lastTry = lastTry || a.DeliveryCount == m.config.DeliveryLimit
		for offset := a.First; offset <= a.Last; offset++ {
			r := &m.records[offset]
			r.deliveries++
			switch {
			case r.accepted || r.rejected || r.lettered:
				m.Fatalf("offset %d is delivered again although it is finished: %+v", offset, r)
			case r.holder != "" || r.writing:
				m.Fatalf("offset %d is delivered while it is locked: %+v", offset, r)
			case r.kind == Skipped || offset < m.logStart:
				m.Fatalf("offset %d is delivered although it has no record", offset)
			case a.DeliveryCount != r.count+1 || r.stored.DeliveryCount < r.count && offset >= m.storedStart:
				m.Fatalf("offset %d is delivered with count %d: %+v", offset, a.DeliveryCount, r)
			case r.deliveries-r.forgiven > int(m.config.DeliveryLimit):
				m.Fatalf("offset %d is delivered too often: %+v", offset, r)
			}
			r.count, r.holder, r.deadline = a.DeliveryCount, f.Member, m.now+m.config.LockDuration
		}
	}
	if f.RecordLimit && total > int64(f.MaxRecords) || lastTry && total > 1 {
		m.Fatalf("%v is too much for %+v", acquired, f)
	}
}

func (m *model) each(acks []Acknowledgement, visit func(offset int64, r *record, ackType int8)) {
	for _, a := range acks {
		for offset := a.First; offset <= a.Last; offset++ {
			visit(offset, &m.records[offset], a.Types[min(int(offset-a.First), len(a.Types)-1)])
		}
	}
}

// holds reports whether the member may acknowledge all the offsets that are not below floor.
func (m *model) holds(member string, acks []Acknowledgement, floor int64) bool {
	ok := true
	m.each(acks, func(offset int64, r *record, _ int8) {
		ok = ok && (offset < floor || r.holder == member && !r.writing)
	})
	return ok
}

// decide notes acknowledgements that were not refused, and returns those that need a write, one for each offset.
func (m *model) decide(acks []Acknowledgement, floor int64) (stored []Acknowledgement) {
	m.each(acks, func(offset int64, r *record, ackType int8) {
		switch {
		case offset < floor:
		case ackType == Renew:
			r.deadline = m.now + m.config.LockDuration
		default:
			r.writing = true
			r.askedAccept = r.askedAccept || ackType == Accept
			r.askedReject = r.askedReject || ackType == Reject
			stored = append(stored, Acknowledgement{offset, offset, []int8{ackType}})
		}
	})
	return stored
}

func (m *model) answer(acks []Acknowledgement, err error) {
	m.each(acks, func(_ int64, r *record, ackType int8) {
		if r.writing = false; err != nil {
			r.deadline = max(r.deadline, m.now+retryDelay)
			return
		}
		r.holder, r.accepted, r.rejected = "", ackType == Accept, ackType == Reject
	})
}

func (m *model) loseLocks(lost func(*record) bool) {
	for i := range m.records {
		if r := &m.records[i]; lost(r) {
			r.holder = ""
		}
	}
}

// store applies a write as the share coordinator does.
func (m *model) store(w *Write) {
	change := sharestate.State{StartOffset: w.StartOffset, Batches: w.Batches}
	if err := change.Check(); err != nil {
		m.Fatalf("write %+v: %v", w, err)
	}
	if w.StartOffset > m.storedStart {
		m.storedStart, m.storedComplete = w.StartOffset, 0
	}
	if w.StartOffset == m.storedStart {
		m.storedComplete = max(m.storedComplete, w.DeliveryCompleteCount)
	}
	for _, b := range w.Batches {
		for offset := b.First; offset <= b.Last; offset++ {
			old := &m.records[offset].stored
			if b.DeliveryCount > old.DeliveryCount || b.DeliveryCount == old.DeliveryCount && b.State > old.State {
				old.State, old.DeliveryCount = b.State, b.DeliveryCount
			}
		}
	}
}

// unload forgets what is not stored, and returns the rest.
func (m *model) unload() (batches []sharestate.Batch) {
	m.durableStart = m.storedStart
	for i := range m.records {
		r := &m.records[i]
		if r.count > r.stored.DeliveryCount {
			r.forgiven++
		}
		r.count, r.holder, r.writing = r.stored.DeliveryCount, "", false
		if b := r.stored; int64(i) >= m.storedStart && b != (sharestate.Batch{}) {
			b.First, b.Last = int64(i), int64(i)
			batches = append(batches, b)
		}
	}
	return batches
}

// checkStored checks that the stored state gives the right lag.
func (m *model) checkStored(p *Partition) {
	var complete int32
	for offset := m.storedStart; offset < int64(len(m.records)); offset++ {
		if final(m.records[offset].stored.State) || offset < m.logStart && !m.waitsForLetter(offset) {
			complete++
		}
	}
	if m.storedStart != p.StartOffset() || m.storedComplete != complete {
		m.Fatalf("start offset %d and %d complete are stored, want %d and %d",
			m.storedStart, m.storedComplete, p.StartOffset(), complete)
	}
}

func (m *model) waitsForLetter(offset int64) bool {
	return m.records[offset].stored.State == sharestate.Archiving
}

// checkFinished checks that no record was dropped without a reason.
func (m *model) checkFinished() {
	for i, r := range m.records {
		if r.kind != Data || int64(i) < m.logStart {
			continue
		}
		gaveUp := r.askedReject || r.deliveries >= int(m.config.DeliveryLimit)
		switch {
		case !r.askedAccept && !gaveUp:
			m.Fatalf("offset %d was passed over: %+v", i, r)
		case !r.askedAccept && m.config.DeadLetters && !r.lettered:
			m.Fatalf("offset %d has no dead letter: %+v", i, r)
		case r.lettered && !gaveUp:
			m.Fatalf("offset %d has a dead letter without a cause: %+v", i, r)
		}
	}
}
