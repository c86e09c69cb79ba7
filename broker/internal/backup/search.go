package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sort"
	"time"
)

// candidate is the newest backup that was taken by a time, among those between two steps of the clock.
type candidate struct {
	*index
	numbers []int64 // its own, and all older ones
}

// selectAt returns the end of numbers, from the backup that a user means by a time.
func (o objects) selectAt(ctx context.Context, numbers []int64, at time.Time) ([]int64, error) {
	newest, _, err := o.firstReadable(ctx, numbers)
	if err != nil {
		return nil, err
	}
	var steps []int64
	if newest != nil && newest.Delta != nil {
		steps = newest.Delta.ClockSteps
	}
	found, oldest, err := o.takenBy(ctx, numbers, steps, at)
	switch {
	case err != nil:
		return nil, err
	case len(found) == 0:
		return nil, fmt.Errorf("the backup does not go back to %s; its oldest moment is %s", FormatTime(at),
			FormatTime(oldest))
	case len(found) > 1:
		return nil, fmt.Errorf("the cluster's clock went back, and has shown %s more than once; use --at %s for the "+
			"earlier moment, or --at %s for the later one", FormatTime(at), FormatTime(found[1].taken()),
			FormatTime(found[0].taken()))
	}
	return found[0].numbers, nil
}

// takenBy returns the backup that was the newest at a time, or else when the oldest was taken. It returns several, the
// latest first, if the clock has shown that time more than once.
func (o objects) takenBy(
	ctx context.Context, numbers, steps []int64, at time.Time,
) (found []candidate, oldest time.Time, _ error) {
	for _, first := range slices.Backward(append([]int64{0}, steps...)) {
		count := sort.Search(len(numbers), func(i int) bool { return numbers[i] < first })
		x, i, next, err := o.search(ctx, numbers[:count], at)
		if err != nil {
			return nil, oldest, err
		}
		if i < count {
			found = append(found, candidate{x, numbers[i:]})
		}
		oldest = cmp.Or(next, oldest)
		numbers = numbers[count:]
	}
	return bestFor(at, found), oldest, nil
}

// bestFor prefers a backup that a time names, then those during which the clock has shown it, and then the closest.
func bestFor(at time.Time, all []candidate) (best []candidate) {
	for _, c := range all {
		if c.isNamedBy(at) || at.Sub(c.taken()) < time.Millisecond {
			return []candidate{c}
		}
		if at.Before(c.AliveUntil) {
			best = append(best, c)
		}
	}
	if len(best) > 0 || len(all) == 0 {
		return best
	}
	return []candidate{slices.MaxFunc(all, func(a, b candidate) int { return a.taken().Compare(b.taken()) })}
}

// search takes backups whose times are in order. It returns the newest index that was taken by a time, or an empty one,
// the place of the first backup that is not known to be later, and when the one after that was taken.
func (o objects) search(ctx context.Context, numbers []int64, at time.Time) (found *index, low int, next time.Time, _ error) {
	found = new(index)
	for high := len(numbers); low < high; {
		middle := (low + high) / 2
		x, i, err := o.firstReadable(ctx, numbers[middle:high])
		switch {
		case err != nil:
			return nil, 0, next, err
		case x == nil:
			high = middle
		case x.taken().After(at) && !x.isNamedBy(at):
			low, next = middle+i+1, x.taken()
		default:
			found, high = x, middle
		}
	}
	return found, low, next, nil
}

// isNamedBy reports whether a time is the one that Status has shown for a moment: the beginning of its cut, perhaps
// rounded up to a millisecond. The first moment of a restored cluster has the time of another, and does not count.
func (x *index) isNamedBy(at time.Time) bool {
	rounded := x.Time.Add(time.Millisecond - 1).Truncate(time.Millisecond)
	return x.Delta != nil && x.Delta.Base%seriesLength != 0 && (at.Equal(x.Time) || at.Equal(rounded))
}
