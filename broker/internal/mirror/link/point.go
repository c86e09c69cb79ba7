package link

import (
	"context"
	"errors"
	"strconv"
	"strings"

	"gregor/internal/meta"
)

// Point is a topic's part of a moment of the source, up to which all topics of the link have been copied. Readers get
// the transactions that were committed by then, and a failover gives up the later ones. A topic that release 0.8 has
// copied has the zero value, and its readers may have got all that its logs have.
type Point struct {
	// Ends has the source's end of each partition.
	Ends Numbers `json:"ends,omitempty"`
	// Committing are the ids of the producers whose commits had only some of their markers. What they had open at Ends
	// is committed.
	Committing Numbers `json:"committing,omitempty"`
	// Later is set if the source cannot tell an exact moment. It has ends that were read after Ends, and are copied too.
	// A transaction that began above them has no marker below Ends.
	Later Numbers `json:"later,omitempty"`
	// Passed says that this topic is out of step: others have got a later point without it, or it has not waited for them.
	Passed bool `json:"passed,omitempty"`
}

// FirstPoint returns the point of a new topic, which releases no commit.
func FirstPoint() Point { return Point{Ends: "0"} }

// ReadPoint returns the stored point of a topic.
func ReadPoint(ctx context.Context, tree meta.Tree, link, topic string) (Point, error) {
	var r Record
	_, err := ReadNode(ctx, tree, RecordPath(link, topic), &r)
	if errors.Is(err, meta.ErrNoNode) {
		return Point{}, nil
	}
	return r.Point, err
}

// Numbers is a list in its stored form, such as "7,0,12", which keeps a Record comparable.
type Numbers string

// FormatNumbers returns the stored form of a list.
func FormatNumbers(list []int64) Numbers {
	parts := make([]string, len(list))
	for i, n := range list {
		parts[i] = strconv.FormatInt(n, 10)
	}
	return Numbers(strings.Join(parts, ","))
}

// List has 0 for an entry that it cannot read.
func (text Numbers) List() (list []int64) {
	if text == "" {
		return nil
	}
	for part := range strings.SplitSeq(string(text), ",") {
		n, _ := strconv.ParseInt(part, 10, 64)
		list = append(list, n)
	}
	return list
}

// OffsetOf returns a partition's entry in a list of ends, or 0 for a partition that was added later.
func OffsetOf(ends []int64, partition int32) int64 {
	if int(partition) >= len(ends) {
		return 0
	}
	return ends[partition]
}

// Release tells the leaders of a topic the Ends of its stored Point.
type Release struct {
	Topic   string  `json:"topic"`
	TopicID string  `json:"topic_id"`
	Ends    Numbers `json:"ends"`
}
