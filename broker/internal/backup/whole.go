package backup

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sort"
	"time"

	"gregor/broker/internal/backup/extents"
	"gregor/broker/internal/tiered/objectstore"
)

// maxWholeAttempts limits the search for a whole moment, in which each attempt lists the packs.
const maxWholeAttempts = 8

// FindMissing returns the packs of the logs that are missing, short or archived.
func (logs Logs) FindMissing(ctx context.Context, store objectstore.Store) (map[extents.Pack]bool, error) {
	expected := logs.ExpectPacks()
	if len(expected) == 0 {
		return expected.Missing(), nil
	}
	archived, err := expected.FindArchived(ctx, store)
	if err != nil {
		return nil, err
	}
	for object, err := range store.List(ctx, extents.Prefix) {
		if err == nil && !archived[expected[object.Key]] {
			err = expected.Found(ctx, store, object)
		}
		if err != nil {
			return nil, err
		}
	}
	return expected.Missing(), nil
}

// FindArchived is for servers that list no storage classes. Lifecycle rules go by age, so it stops at the first pack
// that can be read.
func (e Expected) FindArchived(ctx context.Context, store objectstore.Store) (map[extents.Pack]bool, error) {
	archived := map[extents.Pack]bool{}
	for _, key := range slices.Sorted(maps.Keys(e)) {
		switch err := e[key].Probe(ctx, store); {
		case errors.Is(err, objectstore.ErrArchived):
			archived[e[key]] = true
		case unusable(err):
			return archived, nil // the listing shows it
		default:
			return archived, err
		}
	}
	return archived, nil
}

// OfTopic returns the logs of one topic, or all for an empty name.
func (logs Logs) OfTopic(name string) Logs {
	chosen := maps.Clone(logs)
	maps.DeleteFunc(chosen, func(p Partition, _ Log) bool { return name != "" && p.Topic != name })
	return chosen
}

// WholeBefore returns the time of the newest moment before b that has all its packs and no partition behind, or zero.
// faulty has the packs of b that cannot be read. Unless topic is empty, only that topic counts, and it must exist.
func (b *Backup) WholeBefore(
	ctx context.Context, store objectstore.Store, topic string, faulty map[extents.Pack]bool,
) (time.Time, error) {
	o := objects{store}
	l, err := o.list(ctx)
	if err != nil {
		return time.Time{}, err
	}
	missing := faulty
	for range maxWholeAttempts {
		below := b.number
		for pack := range missing {
			below = min(below, pack.Number) // no earlier index names it
		}
		numbers := l.numbers[sort.Search(len(l.numbers), func(i int) bool { return l.numbers[i] < below }):]
		if b.isBehind(topic) {
			_, i, _, err := o.search(ctx, numbers, b.Moment.Whole.Taken)
			if err != nil {
				return time.Time{}, err
			}
			numbers = numbers[i:]
		}
		b, _, err = o.loadFirst(ctx, numbers)
		if errors.Is(err, ErrNone) || errors.Is(err, errNoneIntact) {
			break
		}
		if err != nil {
			return time.Time{}, err
		}
		logs := b.Partitions.OfTopic(topic)
		if len(logs) == 0 {
			break
		}
		if missing, err = logs.FindMissing(ctx, store); err != nil {
			return time.Time{}, err
		}
		for pack := range logs.Packs() {
			if faulty[pack] {
				missing[pack] = true
			}
		}
		if len(missing) == 0 && !b.isBehind(topic) {
			return b.Moment.Taken, nil
		}
	}
	return time.Time{}, nil
}

func (b *Backup) isBehind(topic string) bool {
	return slices.ContainsFunc(b.Moment.Behind, func(p Partition) bool { return topic == "" || p.Topic == topic })
}
