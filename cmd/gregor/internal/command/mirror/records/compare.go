package records

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/log"
)

// Comparison compares the offsets from From up to To, with markers and aborted records.
type Comparison struct {
	Local, Source *Partition
	From, To      int64

	Equal int64
	// Compacted counts the records of a compacted topic that only one side has, since each compacts at its own pace.
	Compacted int64
	// Difference describes the first one, at which the comparison ends.
	Difference string
}

// Offsets returns the size of the range.
func (c *Comparison) Offsets() int64 { return max(c.To-c.From, 0) }

// Run fills in the result. If retention overtakes it, it goes on at the new start.
func (c *Comparison) Run(ctx context.Context, progress Progress) error {
	for {
		err := c.compare(ctx, progress)
		if !errors.Is(err, kerr.OffsetOutOfRange) {
			return err
		}
		start := max(c.Local.presentStart(ctx), c.Source.presentStart(ctx))
		if start <= c.From {
			return err
		}
		c.From = start
	}
}

// presentStart returns the old start if the new one cannot be found.
func (p *Partition) presentStart(ctx context.Context) int64 {
	if now, err := p.cluster.Describe(ctx, []string{p.Topic}); err == nil && int(p.Index) < len(now[p.Topic]) {
		return now[p.Topic][p.Index].Start
	}
	return p.Start
}

func (c *Comparison) compare(ctx context.Context, progress Progress) error {
	local := cursor{partition: c.Local, next: c.From, end: c.To, progress: progress}
	source := cursor{partition: c.Source, next: c.From, end: c.To}
	for c.Difference == "" {
		here, there := local.peek(ctx), source.peek(ctx)
		switch err := cmp.Or(local.err, source.err); {
		case err != nil, here == nil && there == nil:
			return err
		case there == nil || here != nil && here.Offset < there.Offset:
			c.noteMissing(here.Offset, c.Source)
			local.skip()
		case here == nil || there.Offset < here.Offset:
			c.noteMissing(there.Offset, c.Local)
			source.skip()
		case sameContent(here, there) && sameOrigin(here, there), standsIn(here, there):
			c.Equal++
			local.skip()
			source.skip()
		default:
			c.Difference = fmt.Sprintf("the records at offset %d differ", here.Offset)
		}
	}
	return nil
}

func (c *Comparison) noteMissing(offset int64, in *Partition) {
	if in.compacted {
		c.Compacted++
	} else {
		c.Difference = fmt.Sprintf("%s lacks the record at offset %d", in.cluster.name, offset)
	}
}

// standsIn reports whether the two clusters have each written a marker of their own after a failover. A link copies on
// from there only if those agree.
func standsIn(a, b *kgo.Record) bool {
	ofStop := func(h kgo.RecordHeader) bool { return h.Key == log.StopHeader }
	return a.Attrs.IsControl() && b.Attrs.IsControl() && slices.ContainsFunc(slices.Concat(a.Headers, b.Headers), ofStop)
}

func sameContent(a, b *kgo.Record) bool {
	sameHeader := func(a, b kgo.RecordHeader) bool { return a.Key == b.Key && sameBytes(a.Value, b.Value) }
	return sameBytes(a.Key, b.Key) && sameBytes(a.Value, b.Value) && slices.EqualFunc(a.Headers, b.Headers, sameHeader)
}

// sameBytes tells null from empty.
func sameBytes(a, b []byte) bool { return bytes.Equal(a, b) && (a == nil) == (b == nil) }

// timestamp returns -1 for a record of the oldest format, which is what it has after a conversion.
func timestamp(r *kgo.Record) int64 {
	if r.Timestamp.IsZero() {
		return -1
	}
	return r.Timestamp.UnixMilli()
}

func sameOrigin(a, b *kgo.Record) bool {
	return timestamp(a) == timestamp(b) && a.ProducerID == b.ProducerID && a.ProducerEpoch == b.ProducerEpoch &&
		a.Attrs.IsControl() == b.Attrs.IsControl() && a.Attrs.IsTransactional() == b.Attrs.IsTransactional()
}
