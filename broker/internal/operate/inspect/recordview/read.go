package recordview

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/storage/committed"
	"gregor/internal/protocol"
)

// pageScanBytes is how much of its logs a broker reads for one page.
const pageScanBytes = 256 << 20

func isolationOf(s protocol.Source) committed.Isolation {
	if s.Uncommitted {
		return committed.ReadUncommitted
	}
	return committed.ReadCommitted
}

// Query asks for a page. It begins at the first of From, Offset and Time that is set, or else with the oldest or the
// newest record.
type Query struct {
	protocol.Source
	NewestFirst bool
	Limit       int
	From        Cursor
	Offset      *int64    // the first record of the page; needs a Partition
	Time        time.Time // the page has records from this time on or, with NewestFirst, up to it
}

// Page is consecutive records of each partition, merged by time.
type Page struct {
	protocol.Gaps
	Records []protocol.Record // in the order that was asked for
	// Older and Newer are the positions at both ends of the page.
	Older, Newer       Cursor
	HasOlder, HasNewer bool
	Partitions         int   // of the topic
	Held               int64 // offsets that cannot be read until open transactions end
	Expired            int64 // offsets after Query.From that were deleted before this page got to them
	// Partial says that a limit of time or bytes, or the user's quota, has ended the reading. Nothing is lost, but the
	// next page may have records that belong before some of these.
	Partial bool
}

// OutOfRange is the error for an offset outside the log.
type OutOfRange struct {
	Partition  int32
	Offset     int64
	Start, End int64
	Nearest    int64
}

func (e *OutOfRange) Error() string {
	if e.Start == e.End {
		return fmt.Sprintf("offset %d is outside partition %d, which has no records to read and goes on at offset %d",
			e.Offset, e.Partition, e.End)
	}
	text := fmt.Sprintf(
		"offset %d is outside partition %d, which has the offsets %d to %d; the nearest valid one is %d",
		e.Offset, e.Partition, e.Start, e.End-1, e.Nearest)
	if e.Nearest == e.End {
		text += ", where the next record goes"
	}
	return text
}

// Unwrap returns Kafka's error.
func (*OutOfRange) Unwrap() error { return kerr.OffsetOutOfRange }

// Read returns a page. If it is of one partition that yields nothing, that partition's error is returned.
func Read(ctx context.Context, c relay.Caller, q Query) (Page, error) {
	l, err := layoutOf(ctx, c, q.Topic, toRead)
	if err != nil {
		return Page{}, err
	}
	in, err := q.request(l)
	if err != nil {
		return Page{}, err
	}
	g, err := gather(ctx, c, l, in)
	if err != nil {
		return Page{}, err
	}
	if q.Partition != nil && len(g.records) == 0 {
		if err := g.onlyError(); err != nil {
			return Page{}, err
		}
	}
	if q.From == nil && q.Offset != nil {
		if err := g.partitions[0].checkOffset(*q.Offset, !q.NewestFirst); err != nil {
			return Page{}, err
		}
	}
	page := Page{Gaps: g.Gaps, Records: g.records, Partitions: len(l.Leaders), Held: g.held(), Partial: g.exhausted}
	if page.Older, page.Newer = g.cursors(in.Partitions); q.NewestFirst {
		page.Older, page.Newer = page.Newer, page.Older
	}
	if !q.NewestFirst {
		page.Expired = q.From.distanceTo(page.Older)
	}
	for _, p := range g.partitions {
		page.HasOlder = page.HasOlder || p.Opened && page.Older[p.Partition] > p.Skips.Next(p.Readable.From)
		page.HasNewer = page.HasNewer || p.Opened && p.Skips.Next(page.Newer[p.Partition]) < p.Readable.To
	}
	return page, nil
}

func (q Query) request(l layout) (stepRequest, error) {
	partitions, err := l.partitions(q.Partition)
	if err != nil {
		return stepRequest{}, err
	}
	in := stepRequest{
		Backward: q.NewestFirst, Isolation: isolationOf(q.Source), Decode: q.Decode,
		Records: q.Limit, Bytes: cmp.Or(q.PageBytes, MaxPageBytes), Cut: q.Cut, ScanBytes: pageScanBytes,
	}
	var start int64
	if q.NewestFirst {
		start = atEnd
	}
	switch {
	case q.From != nil:
	case q.Offset != nil && len(partitions) > 1:
		return in, l.needsPartition(*q.Offset)
	case q.Offset != nil && q.NewestFirst:
		start = after(*q.Offset)
	case q.Offset != nil:
		start = *q.Offset
	case !q.Time.IsZero() && q.NewestFirst:
		in.At = new(q.Time.UnixMilli() + 1)
	case !q.Time.IsZero():
		in.At = new(q.Time.UnixMilli())
	}
	in.Partitions = q.From.positions(partitions, start)
	return in, nil
}

// onlyError returns the error of a step in one partition.
func (g gathered) onlyError() error {
	if len(g.Silent) > 0 {
		return g.Silent[0]
	}
	return g.partitions[0].err()
}

// checkOffset returns an *OutOfRange for an offset outside the log. As for a consumer, the end is a valid place to read
// forward from.
func (p *progress) checkOffset(offset int64, forward bool) error {
	if !p.Opened {
		return p.err()
	}
	start, last := p.Readable.From, p.Readable.To
	if !forward && last > start {
		last--
	}
	if offset >= start && offset <= last+p.Held {
		return nil
	}
	return &OutOfRange{
		Partition: p.Partition, Offset: offset, Start: start, End: p.Readable.To,
		Nearest: min(max(offset, start), last),
	}
}

// Value returns the whole value of the record at an offset of s.Partition. It is nil if the value is null.
func Value(ctx context.Context, c relay.Caller, s protocol.Source, offset int64) (value []byte, found bool, err error) {
	l, err := layoutOf(ctx, c, s.Topic, toDownload)
	if err != nil {
		return nil, false, err
	}
	s.Cut, s.Decode = MaxValueBytes, false
	in, err := Query{Source: s, Limit: 1, Offset: &offset}.request(l)
	if err != nil {
		return nil, false, err
	}
	in.Until = new(after(offset))
	g, err := gather(ctx, c, l, in)
	if err == nil {
		err = g.onlyError()
	}
	if err == nil {
		err = g.partitions[0].checkOffset(offset, false)
	}
	if err != nil || len(g.records) == 0 {
		return nil, false, err
	}
	field := g.records[0].Value
	if field.Cut() {
		return nil, false, kafkaerr.New(kerr.MessageTooLarge,
			"the value has %d bytes, and the limit over HTTP is %d; read it with gregor consume",
			field.Size, MaxValueBytes)
	}
	return field.Data, true, nil
}
