package records

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
)

const mergeByHand = "merge this topic by hand, and name the others to copy only those"

// Copy returns the committed records above the fork of one partition to the source. Call Track, Check, Run and
// Translate in this order.
type Copy struct {
	Local *Partition
	// Earlier counts the records that earlier runs have copied, and Copied those of this one.
	Earlier, Copied int64
	// LateCommits has the producers whose COMMIT markers lie above the fork at the source.
	LateCommits []int64

	source   *Partition
	producer *producer
	fork     int64
	next     int64 // the first local offset that the source lacks
	ignored  int64 // markers and aborted records above the fork at the source

	tracked    []int64 // local offsets that are not translated yet, ascending
	translated map[int64]int64
}

// NewCopies returns a Copy for each local partition of a topic.
func NewCopies(local, source []*Partition, forks []int64) []*Copy {
	copies, shared := make([]*Copy, len(local)), new(producer)
	for i, p := range local {
		copies[i] = &Copy{
			Local: p, source: source[i], producer: shared, fork: forks[i], next: max(forks[i], p.Start),
			translated: map[int64]int64{},
		}
	}
	return copies
}

// Offsets returns how many local offsets remain to be read.
func (c *Copy) Offsets() int64 { return c.Local.End - c.next }

// Track announces an offset for Translate.
func (c *Copy) Track(offset int64) {
	if i, found := slices.BinarySearch(c.tracked, offset); !found {
		c.tracked = slices.Insert(c.tracked, i, offset)
	}
}

// Translate returns the source's offset of the record that a consumer at a local offset would read next.
func (c *Copy) Translate(offset int64) int64 {
	if offset <= c.fork {
		return offset
	}
	if at, ok := c.translated[offset]; ok {
		return at
	}
	return c.sourceEnd()
}

func (c *Copy) sourceEnd() int64 { return c.fork + c.ignored + c.Earlier + c.Copied }

// place notes the offset that a local record has at the source.
func (c *Copy) place(r *kgo.Record, at int64) {
	for len(c.tracked) > 0 && c.tracked[0] <= r.Offset {
		c.translated[c.tracked[0]], c.tracked = at, c.tracked[1:]
	}
}

func (c *Copy) readLocal(progress Progress) *cursor {
	return &cursor{partition: c.Local, next: c.next, end: c.Local.End, committed: true, progress: progress}
}

// Check finds where the copy goes on, and fails if it cannot. It writes no record.
func (c *Copy) Check(ctx context.Context, progress Progress) error {
	switch {
	case c.Local.stable < c.Local.End:
		return fmt.Errorf("%s has an open transaction here; stop its producer, and wait until it has ended", c.Local)
	case c.source.stable < c.source.End:
		return fmt.Errorf("%s has an open transaction at the source; stop its producer, and wait until it has timed out",
			c.Local)
	case min(c.source.End, c.Local.End) < c.fork:
		return fmt.Errorf("%s ends at offset %d at the source and %d here, but its fork is %d, so it has been truncated "+
			"or recreated", c.Local, c.source.End, c.Local.End, c.fork)
	}
	local := c.readLocal(progress)
	if err := c.passEarlier(ctx, local); err != nil {
		return err
	}
	first := local.peek(ctx)
	if first == nil {
		c.next = c.Local.End
		return local.err
	}
	c.next = first.Offset
	_, err := c.producerID(ctx) // finds a missing right
	return err
}

// passEarlier moves local past the records that the source already has. Since they were copied, compaction or retention
// may have removed some on either side. If that has happened on both, the two logs cannot be aligned with certainty.
func (c *Copy) passEarlier(ctx context.Context, local *cursor) error {
	source := cursor{partition: c.source, next: max(c.fork, c.source.Start), end: c.source.End}
	var removedHere, removedThere bool
	uncopied := map[int64]bool{} // the producers that have records above the fork in their open transaction
	for c.sourceEnd() < c.source.End {
		here, there, at := local.peek(ctx), source.peek(ctx), c.sourceEnd()
		if err := cmp.Or(local.err, source.err); err != nil {
			return err
		}
		if there == nil {
			return c.diverged()
		}
		if there.Offset == at && there.Attrs.IsTransactional() {
			if err := c.passTransactional(there, uncopied); err != nil {
				return err
			}
			source.skip()
			continue
		}
		id, err := c.producerID(ctx)
		switch {
		case err != nil:
			return err
		case there.Offset > at && here != nil && !removedHere && c.Local.Start <= c.fork:
			removedThere = true
		case there.Offset > at:
			return c.diverged()
		case here != nil && isCopy(here, there, id):
			source.skip()
		case there.ProducerID == id && !removedThere && (c.Local.compacted || c.Local.Start > c.fork):
			removedHere = true
			c.Earlier++
			source.skip()
			continue
		default:
			return c.diverged()
		}
		c.place(here, at)
		local.skip()
		c.Earlier++
	}
	return nil
}

// passTransactional passes what a transaction that was open at a failover has left at the source, unless that commits
// records which this cluster lacks.
func (c *Copy) passTransactional(r *kgo.Record, uncopied map[int64]bool) error {
	const commitKey = "\x00\x00\x00\x01"
	switch {
	case !r.Attrs.IsControl():
		uncopied[r.ProducerID] = true
	case string(r.Key) != commitKey:
		delete(uncopied, r.ProducerID)
	case uncopied[r.ProducerID]:
		return fmt.Errorf("%s: the source has committed records above the fork at %d that this cluster lacks; %s",
			c.Local, c.fork, mergeByHand)
	default:
		c.LateCommits = append(c.LateCommits, r.ProducerID)
	}
	c.ignored++
	return nil
}

// isCopy goes by the timestamp where the source keeps it, because the producer id changes after a week without a run.
func isCopy(local, source *kgo.Record, producerID int64) bool {
	const logAppendTime = 1
	if source.Attrs.TimestampType() == logAppendTime {
		return sameContent(local, source) && source.ProducerID == producerID
	}
	return sameContent(local, source) && timestamp(local) == timestamp(source) && !source.Attrs.IsTransactional()
}

func (c *Copy) diverged() error {
	return fmt.Errorf("%s: from offset %d on, the source has records that do not match this cluster's above the fork "+
		"at %d; %s", c.Local, c.sourceEnd(), c.fork, mergeByHand)
}

// Run writes the remaining records.
func (c *Copy) Run(ctx context.Context, progress Progress) error {
	local := c.readLocal(progress)
	for local.peek(ctx) != nil {
		records := takeBatch(ctx, local, min(cmp.Or(c.source.maxBatchBytes, batchBytes), batchBytes))
		if err := c.write(ctx, records); err != nil {
			return err
		}
		for _, r := range records {
			c.place(r, c.sourceEnd())
			c.Copied++
		}
	}
	if local.err == nil {
		c.next = c.Local.End
	}
	return local.err
}
