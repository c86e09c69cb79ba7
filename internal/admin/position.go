package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/limits/units"
	"gregor/internal/protocol"
	"gregor/internal/protocol/placement"
	"gregor/log/skipped"
)

// PositionForms lists the ways to write a position, for help texts.
const PositionForms = "start, end, an offset, -N (before the end), " + units.MomentForms

type positionKind int

const (
	atStart positionKind = iota
	fromEnd
	atOffset
	atTime
)

// Position is a place in every partition of a topic. The zero value is the start.
type Position struct {
	text string
	kind positionKind
	n    int64 // an offset, a negative distance from the end, or milliseconds since 1970
}

// End returns the position after the last record.
func End() Position { return Position{text: "end", kind: fromEnd} }

// AtOffset returns the position of an offset.
func AtOffset(n int64) Position { return Position{strconv.FormatInt(n, 10), atOffset, n} }

// AtTime returns the position of the first record at or after a time, or else the end.
func AtTime(t time.Time) Position {
	return Position{t.Format(time.RFC3339), atTime, max(t.UnixMilli(), 0)} // negative times have other meanings
}

// ParsePosition reads one of the [PositionForms].
func ParsePosition(text string, now time.Time) (Position, error) {
	switch text {
	case "start", "beginning", "earliest":
		return Position{text: text}, nil
	case "end", "latest":
		return End(), nil
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && text[0] != '+' {
		if text[0] == '-' {
			return Position{text, fromEnd, n}, nil
		}
		return Position{text, atOffset, n}, nil
	}
	if t, ok := units.ParseMoment(text, now); ok {
		return Position{text, atTime, AtTime(t).n}, nil
	}
	return Position{}, errors.New("must be " + PositionForms)
}

// String returns the position as it was written.
func (p Position) String() string { return p.text }

// IsSet reports whether p is not the zero value.
func (p Position) IsSet() bool { return p.text != "" }

// Offset returns the offset that p names, if p was written as one.
func (p Position) Offset() (n int64, ok bool) { return p.n, p.kind == atOffset }

// Time returns the time that p names, in UTC. It is zero unless p was written as a time or an age.
func (p Position) Time() time.Time {
	if p.kind != atTime {
		return time.Time{}
	}
	return time.UnixMilli(p.n).UTC()
}

// Resolve returns the offset of p in each partition. A position outside the bounds, which must have been read, moves to
// the nearer one.
func (p Position) Resolve(ctx context.Context, c Cluster, partitions []Partition) (offsets []int64, err error) {
	offsets = slices.Repeat([]int64{p.n}, len(partitions))
	if p.kind == atTime {
		found, err := listOffsets(ctx, c, partitions, p.n, false)
		if err != nil {
			return nil, err
		}
		for i := range found {
			offsets[i] = found[i].Offset
		}
	}
	for i, partition := range partitions {
		switch {
		case p.kind == fromEnd:
			offsets[i] = partition.Skips.Move(partition.End, p.n)
		case p.kind == atTime && offsets[i] < 0: // no record is that new
			offsets[i] = partition.End
		}
		offsets[i] = partition.clamp(offsets[i])
	}
	return offsets, nil
}

// Bounds are the first offset of a partition and the offset after its last record.
type Bounds struct {
	Start, End int64
	Skips      skipped.Ranges // nil if the broker does not report them
}

// The special timestamps of ListOffsets.
const earliest, latest = -2, -1

func (b Bounds) clamp(offset int64) int64 { return min(max(offset, b.Start), b.End) }

// ReadBounds sets the bounds of partitions. With committed, a partition ends at its last stable offset.
func ReadBounds(ctx context.Context, c Cluster, partitions []Partition, committed bool) error {
	starts, err := listOffsets(ctx, c, partitions, earliest, false)
	if err != nil {
		return err
	}
	ends, err := listOffsets(ctx, c, partitions, latest, committed)
	if err != nil {
		return err
	}
	for i := range partitions {
		skips := skipped.Decode(protocol.Tagged(&ends[i].UnknownTags, protocol.SkipsTag))
		partitions[i].Bounds = Bounds{starts[i].Offset, max(starts[i].Offset, ends[i].Offset), skips}
	}
	return nil
}

func listOffsets(
	ctx context.Context, c Cluster, partitions []Partition, timestamp int64, committed bool,
) ([]kmsg.ListOffsetsResponseTopicPartition, error) {
	byLeader := groupBy(partitions, func(p Partition) int32 { return p.Leader })
	requests := make(map[int32]kmsg.Request)
	for leader, led := range byLeader {
		requests[leader] = listOffsetsRequest(led, timestamp, committed)
	}
	listed := make(map[placement.ID]kmsg.ListOffsetsResponseTopicPartition, len(partitions))
	for _, r := range requestEach[*kmsg.ListOffsetsResponse](ctx, c, Owner, requests) {
		if r.err != nil && r.broker < 0 {
			return nil, fmt.Errorf("listing the offsets of %v: %w", byLeader[r.broker][0].ID, r.err)
		}
		if r.err != nil {
			return nil, fmt.Errorf("listing offsets: %w", r.err)
		}
		for _, t := range r.resp.Topics {
			for _, p := range t.Partitions {
				listed[placement.ID{Topic: t.Topic, Partition: p.Partition}] = p
			}
		}
	}
	offsets := make([]kmsg.ListOffsetsResponseTopicPartition, len(partitions))
	for i, p := range partitions {
		result, ok := listed[p.ID]
		if err := kerr.ErrorForCode(result.ErrorCode); err != nil {
			return nil, fmt.Errorf("listing the offsets of %v: %w", p.ID, err)
		}
		if !ok || result.Offset < 0 && timestamp < 0 {
			return nil, fmt.Errorf("listing the offsets of %v: the broker returned no offset", p.ID)
		}
		offsets[i] = result
	}
	return offsets, nil
}

func listOffsetsRequest(partitions []Partition, timestamp int64, committed bool) kmsg.Request {
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID = -1
	if committed {
		req.IsolationLevel = 1
	}
	for topic, ofTopic := range groupBy(partitions, func(p Partition) string { return p.Topic }) {
		t := kmsg.ListOffsetsRequestTopic{Topic: topic}
		for _, p := range ofTopic {
			query := kmsg.NewListOffsetsRequestTopicPartition()
			query.Partition, query.Timestamp = p.Partition, timestamp
			if timestamp == latest {
				query.UnknownTags.Set(protocol.SkipsTag, []byte{1})
			}
			t.Partitions = append(t.Partitions, query)
		}
		req.Topics = append(req.Topics, t)
	}
	return req
}
