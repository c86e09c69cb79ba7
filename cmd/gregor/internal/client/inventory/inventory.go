package inventory

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/dustin/go-humanize"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/connect"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/log/skipped"
)

// Topic describes a topic. A figure that is unknown for one of its partitions is nil.
type Topic struct {
	Name              string `json:"topic"`
	Internal          bool   `json:"internal"`
	PartitionCount    int    `json:"partition_count"`
	ReplicationFactor int    `json:"replication_factor"`
	// Records counts offsets, so it includes transaction markers and records that compaction has removed. It leaves
	// out the offsets that a restore has skipped.
	Records    *int64      `json:"records"`
	Bytes      *Size       `json:"bytes"`
	Partitions []Partition `json:"-"`
}

// Partition describes a partition. Bytes is the size of the leader's log.
type Partition struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Leader    int32   `json:"leader"`
	Replicas  []int32 `json:"replicas"`
	ISR       []int32 `json:"isr"`
	Offline   []int32 `json:"offline_replicas,omitempty"`
	Start     *int64  `json:"start_offset"`
	End       *int64  `json:"end_offset"`
	Records   *int64  `json:"records"`
	Bytes     *Size   `json:"bytes"`

	Skips skipped.Ranges `json:"-"`
}

// Size is a number of bytes that is printed with a unit.
type Size int64

// String returns one word, such as 1.5MiB.
func (s Size) String() string { return strings.ReplaceAll(humanize.IBytes(uint64(max(s, 0))), " ", "") }

// Sum returns a+b, or nil if one of them is unknown.
func Sum[N ~int64 | ~float64](a, b *N) *N {
	if a == nil || b == nil {
		return nil
	}
	return new(*a + *b)
}

// Load describes the named topics, sorted by name. Without names it describes all, the internal ones only on request.
func Load(ctx context.Context, s *admin.Session, names []string, internal bool) ([]Topic, error) {
	details, err := s.Admin.ListTopicsWithInternal(ctx, names...)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if details[name].Err == nil {
			continue
		}
		if details[name], err = connect.Topic(ctx, s.Admin, name); err != nil {
			return nil, err
		}
	}
	if len(names) == 0 && !internal {
		details.FilterInternal()
	}
	topics := []Topic{}
	if len(details) > 0 {
		figures := measure(ctx, s, details)
		ctx, cancel := s.BestEffort(ctx) // an offline partition can use up the time of measure
		defer cancel()
		figures.skips = Skips(ctx, s.Client, figures.ends)
		for _, detail := range details.Sorted() {
			topics = append(topics, figures.topic(detail))
		}
	}
	warnOfFailedLogs(s, topics)
	return topics, nil
}

// warnOfFailedLogs reports partitions whose leader's log is offline, because their offsets and sizes look normal.
func warnOfFailedLogs(s *admin.Session, topics []Topic) {
	var failed []Partition
	for _, t := range topics {
		for _, p := range t.Partitions {
			if slices.Contains(p.Offline, p.Leader) {
				failed = append(failed, p)
			}
		}
	}
	if len(failed) > 0 {
		s.Warnf("writes to %s fail after a storage failure; look for %s-%d in the log of broker %d",
			terminal.Count(len(failed), "partition"), failed[0].Topic, failed[0].Partition, failed[0].Leader)
	}
}

// figures are the responses of the partitions' leaders.
type figures struct {
	starts, ends kadm.ListedOffsets
	skips        map[kadm.Partition]skipped.Ranges
	dirs         kadm.DescribedAllLogDirs
	moves        kadm.ListPartitionReassignmentsResponses
}

// measure tolerates failures, because a topic with an offline partition is the one that people need to look at.
func measure(ctx context.Context, s *admin.Session, details kadm.TopicDetails) figures {
	f, offsetsErr := measureOffsets(ctx, s, details)
	if offsetsErr != nil {
		s.Warnf("some offsets are unknown: %v", s.Connection.Explain(offsetsErr))
	}
	// The sizes come last, because the offsets would wait behind a request that a hosted service never answers.
	ctx, cancel := s.BestEffort(ctx)
	defer cancel()
	var err error
	f.dirs, err = s.Admin.DescribeAllLogDirs(ctx, details.TopicsSet())
	// Sizes need a permission on the cluster that many users lack, which is not worth a warning each time.
	if err != nil && offsetsErr == nil && !errors.Is(err, kerr.ClusterAuthorizationFailed) {
		s.Warnf("the sizes are unknown: %v", s.Connection.Explain(err))
	}
	return f
}

func measureOffsets(ctx context.Context, s *admin.Session, details kadm.TopicDetails) (figures, error) {
	ctx, cancel := s.BestEffort(ctx)
	defer cancel()
	var f figures
	var startErr, endErr error
	var requests sync.WaitGroup
	requests.Go(func() { f.starts, startErr = s.Admin.ListStartOffsets(ctx, details.Names()...) })
	requests.Go(func() { f.ends, endErr = s.Admin.ListEndOffsets(ctx, details.Names()...) })
	requests.Go(func() { f.moves, _ = s.Admin.ListPartitionReassignments(ctx, maybeMoving(details)) })
	requests.Wait()
	return f, cmp.Or(startErr, endErr, f.starts.Error(), f.ends.Error())
}

// maybeMoving returns the first partitions, which give the replication factor, that may have replicas being added.
// Usually there are none, and the controller is not asked.
func maybeMoving(details kadm.TopicDetails) (set kadm.TopicsSet) {
	for name, detail := range details {
		if first := detail.Partitions[0]; len(first.ISR) < len(first.Replicas) {
			set.Add(name, 0)
		}
	}
	return set
}

func (f figures) topic(detail kadm.TopicDetail) Topic {
	t := Topic{
		Name: detail.Topic, Internal: detail.IsInternal,
		PartitionCount: len(detail.Partitions), Records: new(int64), Bytes: new(Size),
		ReplicationFactor: len(detail.Partitions[0].Replicas) - len(f.moves[detail.Topic][0].AddingReplicas),
	}
	for _, d := range detail.Partitions.Sorted() {
		p := Partition{
			Topic: d.Topic, Partition: d.Partition, Leader: d.Leader, Replicas: d.Replicas, ISR: d.ISR,
			Offline: d.OfflineReplicas, Skips: f.skips[kadm.Partition{Topic: d.Topic, Partition: d.Partition}],
			Start: Offset(f.starts, d.Topic, d.Partition), End: Offset(f.ends, d.Topic, d.Partition),
		}
		if p.Start != nil && p.End != nil {
			p.Records = new(p.Skips.Count(*p.Start, *p.End))
		}
		if log, ok := f.dirs[d.Leader].LookupPartition(d.Topic, d.Partition); ok {
			p.Bytes = new(Size(log.Size))
		}
		t.Records, t.Bytes = Sum(t.Records, p.Records), Sum(t.Bytes, p.Bytes)
		t.Partitions = append(t.Partitions, p)
	}
	return t
}

// Offset returns a partition's offset, or nil if it could not be listed.
func Offset(offsets kadm.ListedOffsets, topic string, partition int32) *int64 {
	if listed, ok := offsets.Lookup(topic, partition); ok && listed.Err == nil && listed.Offset >= 0 {
		return &listed.Offset
	}
	return nil
}

// Table returns a function that prints one row for each topic.
func Table(topics []Topic) func(*terminal.Page) {
	return func(p *terminal.Page) {
		p.Row("TOPIC", "PARTITIONS", "REPLICAS", "OFFSETS", "SIZE")
		for _, t := range topics {
			p.Row(t.Name, t.PartitionCount, t.ReplicationFactor, t.Records, t.Bytes)
		}
	}
}
