package archive

import (
	"bytes"
	"context"
	"iter"
	"reflect"

	"gregor/log/batch"
)

// Divergence is two segments with different records at one offset, as after an unclean election.
type Divergence struct {
	First, Second *Segment // Read uses First
	Offset        int64    // the lowest at which they differ
}

// Divergences reads the segments that overlap within r, and compares their records. It compares only up to the first
// damage, which Read and Verify report.
func (p *Partition) Divergences(ctx context.Context, r Range) (found []Divergence) {
	for i, first := range p.Segments {
		for _, second := range p.Segments[i+1:] {
			if second.From >= first.Next {
				break
			}
			shared := Range{max(r.From, second.From), min(r.Next, first.Next, second.Next)}
			identical := first.Content == second.Content && first.AbortedChecksum == second.AbortedChecksum
			if identical || shared.From >= shared.Next {
				continue
			}
			if offset, ok := firstDifference(first.records(ctx, shared), second.records(ctx, shared)); ok {
				found = append(found, Divergence{first, second, offset})
			}
		}
	}
	return found
}

// comparedRecord is what all copies of one history agree on. Their batches can differ, because a trim cuts those.
type comparedRecord struct {
	batch.Record
	marker, aborted bool
}

func (r *comparedRecord) equal(o *comparedRecord) bool {
	same := func(a, b []byte) bool { return bytes.Equal(a, b) && (a == nil) == (b == nil) }
	sameHeaders := r.Headers.Len()+o.Headers.Len() == 0 || reflect.DeepEqual(&r.Headers, &o.Headers)
	return r.marker == o.marker && r.aborted == o.aborted && r.Timestamp == o.Timestamp &&
		same(r.Key, o.Key) && same(r.Value, o.Value) && sameHeaders
}

// firstDifference skips offsets that only one side has: each replica of a formerly compacted topic has its own gaps.
func firstDifference(first, second iter.Seq[*comparedRecord]) (offset int64, found bool) {
	next, stop := iter.Pull(second)
	defer stop()
	other, more := next()
	for record := range first {
		for more && other.Offset < record.Offset {
			other, more = next()
		}
		if !more {
			break
		}
		if other.Offset == record.Offset && !record.equal(other) {
			return record.Offset, true
		}
	}
	return 0, false
}

// records yields the records of s within r, up to the first damage. Each is valid until the next.
func (s *Segment) records(ctx context.Context, r Range) iter.Seq[*comparedRecord] {
	return func(yield func(*comparedRecord) bool) {
		var reader batch.Reader
		_ = s.scan(ctx, func(b *Batch) error {
			if b.LastOffset < r.From {
				return nil
			}
			if err := reader.Reset(b.Data, 0); err != nil {
				return err
			}
			record := comparedRecord{marker: b.Marker, aborted: b.Aborted}
			for reader.Next(&record.Record) {
				if record.Offset >= r.Next || record.Offset >= r.From && !yield(&record) {
					return errEnough
				}
			}
			return reader.Err()
		})
	}
}
