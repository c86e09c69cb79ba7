package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"gregor/broker/internal/tiered/objectstore"
)

// readers is how many indexes are read at once.
const readers = 8

var errNoneIntact = errors.New("no backup is intact")

// Load returns the newest backup that is intact, and what is wrong with the newer ones. It does not go back beyond a
// restore, because the ids and epochs that the restored cluster has used would be given out again.
func Load(ctx context.Context, store objectstore.Store) (b *Backup, skipped []error, err error) {
	return LoadAt(ctx, store, time.Time{})
}

// LoadAt is like Load, but leaves out the backups that may have a change from after a time, unless that is zero.
func LoadAt(ctx context.Context, store objectstore.Store, at time.Time) (b *Backup, skipped []error, err error) {
	o := objects{store}
	l, err := o.list(ctx)
	if err != nil {
		return nil, nil, err
	}
	numbers := l.numbers
	if !at.IsZero() && len(numbers) > 0 {
		if numbers, err = o.selectAt(ctx, numbers, at); err != nil {
			return nil, nil, err
		}
	}
	if b, skipped, err = o.loadFirst(ctx, numbers); err != nil {
		return nil, nil, err
	}
	b.Stored = l.stored[b.number]
	if !at.IsZero() && b.Time.After(at) { // the cluster was idle
		b.Time = at
	}
	return b, skipped, nil
}

// Newest returns the summary of the newest index that can be read, or the zero value.
func Newest(ctx context.Context, store objectstore.Store) (Summary, error) {
	o := objects{store}
	l, err := o.list(ctx)
	if err != nil {
		return Summary{}, err
	}
	x, i, err := o.firstReadable(ctx, l.numbers)
	if err != nil || x == nil {
		return Summary{}, err
	}
	x.Stored = l.stored[l.numbers[i]]
	return x.Summary, nil
}

// FormatTime returns the argument of gregor backup restore --at that selects a moment which was taken at t.
func FormatTime(t time.Time) string {
	return t.Add(time.Millisecond - 1).UTC().Format("2006-01-02T15:04:05.999Z")
}

// firstReadable returns an index and its place in numbers, or nil.
func (o objects) firstReadable(ctx context.Context, numbers []int64) (*index, int, error) {
	for i, number := range numbers {
		if x, err := o.readIndex(ctx, number); !unusable(err) {
			return x, i, err
		}
	}
	return nil, 0, nil
}

func (o objects) readIndex(ctx context.Context, number int64) (*index, error) {
	x := new(index)
	return x, o.readJSON(ctx, indexKey(number), x)
}

func (o objects) loadFirst(ctx context.Context, numbers []int64) (_ *Backup, skipped []error, _ error) {
	var aliveUntil time.Time
	broken := int64(math.MaxInt64)
	for _, number := range numbers {
		if number/seriesLength != numbers[0]/seriesLength {
			break
		}
		if number >= broken {
			continue
		}
		b, err := o.load(ctx, number)
		if b.AliveUntil.After(aliveUntil) {
			aliveUntil = b.AliveUntil
		}
		b.AliveUntil = aliveUntil
		if !unusable(err) {
			return b, skipped, err
		}
		skipped = append(skipped, err)
		broken = b.number
	}
	if skipped != nil {
		return nil, nil, fmt.Errorf("%w: %w; bring that object back from a copy or an earlier version", errNoneIntact,
			skipped[0])
	}
	return nil, nil, ErrNone
}

// load returns as much as it has read, even after an error. The number is then that of the index at fault.
func (o objects) load(ctx context.Context, number int64) (*Backup, error) {
	b := &Backup{Tree: Tree{}, Logs: map[Partition][]Record{}, number: number}
	x, err := o.readIndex(ctx, number)
	if err != nil {
		return b, err
	}
	b.Summary, b.index = x.Summary, x
	if b.Tree, err = o.loadTree(ctx, x.Tree); err != nil {
		return b, err
	}
	for _, l := range x.Logs {
		if b.Logs[l.Partition], err = o.readRecords(ctx, l.Key); err != nil {
			return b, err
		}
	}
	if x.Delta == nil {
		return b, o.readJSON(ctx, x.Tiered, &b.Tiered)
	}
	return b, o.loadPartitions(ctx, b)
}

func (o objects) loadTree(ctx context.Context, key string) (Tree, error) {
	nodes, err := o.readRecords(ctx, key)
	tree := Tree{}
	for _, n := range nodes {
		tree[string(n.Key)] = n.Value
	}
	return tree, err
}

func (o objects) loadPartitions(ctx context.Context, b *Backup) error {
	last := b.index.Delta
	b.Moment, b.Partitions = &last.Moment, Logs{}
	for first := last.Base; first < b.number; first += readers {
		indexes := make([]*index, min(readers, b.number-first))
		errs := make([]error, len(indexes))
		var reading sync.WaitGroup
		for i := range indexes {
			reading.Go(func() { indexes[i], errs[i] = o.readIndex(ctx, first+int64(i)) })
		}
		reading.Wait()
		for i, x := range indexes {
			if errs[i] != nil || x.Delta == nil || x.Delta.Base != last.Base {
				b.number = first + int64(i)
				return cmp.Or(errs[i], fmt.Errorf("%s belongs to another backup: %w", indexKey(b.number), errDamaged))
			}
			b.Partitions.apply(x.Delta)
		}
	}
	b.Partitions.apply(last)
	for _, p := range sortedPartitions(b.Partitions) {
		l := b.Partitions[p]
		if !l.Extents.Covers(l.Span) {
			return fmt.Errorf("%s does not list all records of %s: %w", indexKey(b.number), p, errDamaged)
		}
		b.Tiered = append(b.Tiered, Tiered{p, l.Start, l.From, l.RetentionMs, l.RetentionBytes})
	}
	return nil
}
