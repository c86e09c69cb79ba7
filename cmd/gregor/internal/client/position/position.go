package position

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
)

// Forms lists the ways to write a position, for help texts.
const Forms = "start, end, an offset, -N (before the end), an age (10m, 7d) or a time (2026-01-31T08:00)"

type kind int

const (
	start kind = iota
	end
	offset
	timestamp
)

// Position is a place in every partition of a topic. The zero value is the start.
type Position struct {
	text string
	kind kind
	n    int64 // an offset, a negative distance from the end, or milliseconds since 1970
}

// End returns the position after the last record.
func End() Position { return Position{text: "end", kind: end} }

// At returns the position of an offset.
func At(n int64) Position { return Position{text: strconv.FormatInt(n, 10), kind: offset, n: n} }

// Parse reads one of the [Forms]. An age counts back from now, and a time without a zone is in the zone of now.
func Parse(text string, now time.Time) (Position, error) {
	switch text {
	case "start", "beginning", "earliest":
		return Position{text: text}, nil
	case "end", "latest":
		return End(), nil
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && text[0] != '+' {
		if text[0] == '-' {
			return Position{text, end, n}, nil
		}
		return Position{text, offset, n}, nil
	}
	if t, ok := ParseTime(text, now); ok {
		return Position{text, timestamp, max(t.UnixMilli(), 0)}, nil // ListOffsets gives negative times other meanings
	}
	return Position{}, errors.New("must be " + Forms)
}

// ParseTime reads an age or a time, as Parse does.
func ParseTime(text string, now time.Time) (time.Time, bool) {
	age := strings.TrimPrefix(text, "-")
	if digits, ok := strings.CutSuffix(age, "d"); ok {
		days, err := strconv.ParseUint(digits, 10, 16)
		return now.Add(-time.Duration(days) * 24 * time.Hour), err == nil
	}
	if d, err := time.ParseDuration(age); err == nil {
		return now.Add(-d), d >= 0 && age[0] != '+'
	}
	for _, clock := range []string{"", "T15:04", "T15:04Z07:00", "T15:04:05", "T15:04:05Z07:00"} {
		t, err := time.ParseInLocation(time.DateOnly+clock, strings.Replace(text, " ", "T", 1), now.Location())
		if err == nil {
			return t, true
		}
	}
	return time.Time{}, false
}

// AddFlag makes p a flag of c.
func (p *Position) AddFlag(c *cobra.Command, name, shorthand, usage string) {
	c.Flags().VarP(p, name, shorthand, usage)
	words := cobra.FixedCompletions([]string{"start", "end"}, cobra.ShellCompDirectiveNoFileComp)
	_ = c.RegisterFlagCompletionFunc(name, words) // the flag exists
}

// Set implements pflag.Value.
func (p *Position) Set(text string) (err error) {
	*p, err = Parse(text, time.Now())
	return err
}

// String implements pflag.Value.
func (p *Position) String() string { return p.text }

// Type implements pflag.Value.
func (p *Position) Type() string { return "position" }

// IsSet reports whether p is not the zero value.
func (p *Position) IsSet() bool { return p.text != "" }

// Offset returns the offset that p names, if p was written as one.
func (p *Position) Offset() (n int64, ok bool) { return p.n, p.kind == offset }

// After reports whether p is a time, and later than t.
func (p *Position) After(t time.Time) bool { return p.kind == timestamp && p.n > t.UnixMilli() }

// Bounds are the first offset of a partition and the offset after its last record.
type Bounds struct{ Start, End int64 }

// ListBounds returns the bounds of the given partitions. With committed, a partition ends at its last stable offset.
func ListBounds(
	ctx context.Context, admin *kadm.Client, topic string, partitions []int32, committed bool,
) (map[int32]Bounds, error) {
	bounds, err := ListTopicBounds(ctx, admin, map[string][]int32{topic: partitions}, committed)
	return bounds[topic], err
}

// ListTopicBounds is ListBounds for several topics, with the same number of requests.
func ListTopicBounds(
	ctx context.Context, admin *kadm.Client, partitions map[string][]int32, committed bool,
) (map[string]map[int32]Bounds, error) {
	if len(partitions) == 0 {
		return nil, nil // the client would list every topic
	}
	listEnds := admin.ListEndOffsets
	if committed {
		listEnds = admin.ListCommittedOffsets
	}
	topics := slices.Sorted(maps.Keys(partitions))
	starts, startErr := admin.ListStartOffsets(ctx, topics...)
	ends, endErr := listEnds(ctx, topics...)
	bounds := make(map[string]map[int32]Bounds, len(topics))
	for _, topic := range topics {
		bounds[topic] = make(map[int32]Bounds, len(partitions[topic]))
		for _, partition := range partitions[topic] {
			first, err := lookup(starts, topic, partition, startErr)
			if err != nil {
				return nil, err
			}
			last, err := lookup(ends, topic, partition, endErr)
			if err != nil {
				return nil, err
			}
			bounds[topic][partition] = Bounds{first, max(first, last)}
		}
	}
	return bounds, nil
}

// Resolve returns the offset of p in each partition of bounds. A position outside the bounds moves to the nearer one.
func (p *Position) Resolve(
	ctx context.Context, admin *kadm.Client, topic string, bounds map[int32]Bounds,
) (map[int32]int64, error) {
	var byTime kadm.ListedOffsets
	var listErr, err error
	if p.kind == timestamp {
		byTime, listErr = admin.ListOffsetsAfterMilli(ctx, p.n, topic)
	}
	offsets := make(map[int32]int64, len(bounds))
	for partition, b := range bounds {
		n := p.n
		switch p.kind {
		case end:
			n += b.End
		case timestamp:
			if n, err = lookup(byTime, topic, partition, listErr); err != nil {
				return nil, err
			}
		}
		offsets[partition] = min(max(n, b.Start), b.End)
	}
	return offsets, nil
}

// lookup returns one partition's offset. The error of the whole listing counts only if that offset is missing, so
// that an offline partition does not affect the others.
func lookup(list kadm.ListedOffsets, topic string, partition int32, listErr error) (int64, error) {
	listed, ok := list.Lookup(topic, partition)
	if ok && listed.Err == nil && listed.Offset >= 0 {
		return listed.Offset, nil
	}
	cause := cmp.Or(listed.Err, listErr, list.Error(), errors.New("the broker returned no offset"))
	return 0, fmt.Errorf("listing the offsets of %s-%d: %w", topic, partition, cause)
}
