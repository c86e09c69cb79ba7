package delivery

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"

	"gregor/broker/internal/records/delivery/duetime"
	"gregor/broker/internal/records/delivery/timetable"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/storage/committed"
	"gregor/internal/config"
	"gregor/log"
	"gregor/log/batch"
	"gregor/log/diskturn"
)

// One scan ends with the batch that passes either limit, so that it does not delay the next round.
const (
	scanBytes   = 1 << 20
	scanRecords = 16 << 10
)

// read adds a piece of the log's end to the table, a piece of what is due soon, or both.
func (s *session) read(scan, refill bool) error {
	src := s.openSource()
	defer s.closeSource(src)
	now := s.engine.now()
	if scan && src.log.LastStable() <= s.table.Scanned() { // a watch also ends when the log is closed or fails
		return cmp.Or(src.log.Err(), log.ErrClosed)
	}
	s.trim()
	if scan {
		if err := s.table.Scan(src.scan, now); err != nil {
			return err
		}
	}
	if refill {
		return s.table.Refill(src.read, now)
	}
	return nil
}

func (s *session) openSource() *source {
	reader := s.engine.readers.Get().(*committed.Reader)
	return &source{log: s.partition.Log, reader: reader, record: sourceRecord{reader: reader, large: s.engine.largeValue}}
}

func (s *session) closeSource(src *source) {
	src.reader.Release()
	s.engine.readers.Put(src.reader)
}

// source reads the committed records of a log for a table.
type source struct {
	log    *log.Log
	reader *committed.Reader
	record sourceRecord
}

// yieldingLog leaves the disk to producers while it reads old records.
type yieldingLog struct{ *log.Log }

func (l yieldingLog) Fetch(r log.FetchRequest) (log.Fetched, error) {
	r.InTurn, r.Reader = true, diskturn.Reader{Work: diskturn.Search}
	return l.Log.Fetch(r)
}

// read implements timetable.Log.
func (s *source) read(from, to int64, visit func(timetable.Record)) error {
	s.reader.Forward(yieldingLog{s.log}, committed.Span{From: from, To: to}, committed.ReadCommitted)
	for s.reader.NextBatch() {
		s.visitBatch(visit)
	}
	return s.err()
}

// scan implements timetable.Tail.
func (s *source) scan(from int64, visit func(timetable.Record)) (next int64, err error) {
	r := s.reader
	r.Forward(yieldingLog{s.log}, committed.Span{From: from, To: s.log.LastStable()}, committed.ReadCommitted)
	for r.Bytes() < scanBytes && r.Rest().From-from < scanRecords && r.NextBatch() {
		s.visitBatch(visit)
	}
	return r.Rest().From, s.err()
}

// errReread means that the table has a record which the log does not give again, so it must be built anew.
var errReread = errors.New("a waiting record cannot be read again")

// whole returns the payload of an entry, and reads its value if the table has left that in the log.
func (s *source) whole(e timetable.Entry) ([]byte, error) {
	at, rest, ok := cutBrief(e.Payload)
	if !ok {
		return e.Payload, nil
	}
	b := appendField(make([]byte, 0, len(e.Payload)+int(at.Size)), keyOf(e.Payload))
	b = binary.AppendVarint(b, int64(at.Size))
	b, found, err := s.reader.AppendValue(b, yieldingLog{s.log}, e.Offset, at)
	if !found {
		return nil, fmt.Errorf("%w at offset %d: %w", errReread, e.Offset, cmp.Or(err, log.ErrOffsetOutOfRange))
	}
	return append(b, rest...), nil
}

func (s *source) err() error {
	err := s.reader.Err()
	if err != nil { // if the log finds damage too, it has the replica rebuilt, and another one takes over meanwhile
		_ = s.log.Verify(s.reader.Rest().From, scanBytes)
		return fmt.Errorf("reading the waiting records: %w", err)
	}
	return nil
}

func (s *source) visitBatch(visit func(timetable.Record)) {
	for s.reader.NextRecord(&s.record.record) {
		visit(&s.record)
	}
}

// sourceRecord implements timetable.Record.
type sourceRecord struct {
	record  batch.Record
	reader  *committed.Reader
	large   int // the size from which a value is left in the log
	scratch []byte
}

func (r *sourceRecord) Offset() int64 { return r.record.Offset }

func (r *sourceRecord) Size() int { return len(r.record.Key) + len(r.record.Value) }

func (r *sourceRecord) Due(rule timetable.Rule) int64 {
	return duetime.Of(config.Delivery{AfterMs: rule.AfterMs}, &r.record)
}

func (r *sourceRecord) Payload() []byte {
	r.scratch = appendPayload(r.scratch[:0], &r.record)
	return append([]byte(nil), r.scratch...)
}

// Brief leaves a large value in the log. Otherwise few records would fit into the window, and with scattered due times
// each refill would read the whole log for them.
func (r *sourceRecord) Brief() []byte {
	if len(r.record.Value) < r.large {
		return r.Payload()
	}
	at, ok := r.reader.Locate(r.record.Value)
	if !ok {
		return r.Payload()
	}
	r.scratch = appendBrief(r.scratch[:0], &r.record, at)
	return append([]byte(nil), r.scratch...)
}

// flush syncs a log whose high watermark does not wait for syncs. The stored progress must not get ahead of the disk.
func flush(p *replica.Partition) error {
	if p.Topic.Config().FlushMessages == 1 {
		return nil
	}
	return p.Log.Flush()
}
