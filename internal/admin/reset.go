package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/placement"
)

const shareType = "share"

// ErrOutdated is wrapped by the error for a plan that does not fit the cluster any more.
var ErrOutdated = errors.New("nothing was changed, so preview the change again")

// Group is what a change has to know about a group. Brokers send it to each other as JSON.
type Group struct {
	ID      string `json:"-"`
	Type    string // empty if the group does not exist
	Members int
	Example string // names one of the members
	// Offsets has a negative one for a partition that a share group has yet to fetch from.
	Offsets map[string]map[int32]int64
	// Repartitions are the topics that a streams application fills from its sources.
	Repartitions map[string]bool
	Stateful     bool
}

func (g Group) committed(id placement.ID) *int64 {
	if offset, ok := g.Offsets[id.Topic][id.Partition]; ok && offset >= 0 {
		return &offset
	}
	return nil
}

// NotEmptyError returns the refusal to change a group with members. g may be from before they joined.
func (g Group) NotEmptyError() error {
	return errorf(kerr.NonEmptyGroup, "group %.250q has %s; stop its consumers first. "+
		"One that was killed stays a member until its session times out", g.ID, g.who())
}

func (g Group) who() string {
	switch g.Members {
	case 0:
		return "members"
	case 1:
		return "1 member, " + g.Example
	}
	return fmt.Sprintf("%d members, such as %s", g.Members, g.Example)
}

// Reset says how to move the offsets of a group.
type Reset struct {
	To Position
	// Shift, if set, is added to each committed offset instead. A partition without one is left alone.
	Shift *int64
	// Topics are selectors such as "orders:0-3,7". Without any, the topics in which the group has offsets are moved.
	Topics []string
	// Share creates a group that does not exist as a share group.
	Share bool
}

// CanCreate reports whether the reset says enough to create a group that does not exist.
func (r Reset) CanCreate() bool { return len(r.Topics) > 0 && r.Shift == nil }

// Selection returns the partitions to plan for. Repartition topics are moved only by name: moving back in them too
// would process records twice more, and moving forward would lose those that are half processed.
func (r Reset) Selection(g Group) Selection {
	s := ParseSelection(r.Topics)
	for topic := range g.Offsets {
		if len(r.Topics) == 0 && !g.Repartitions[topic] {
			s[topic] = nil
		}
	}
	return s
}

// ResetPlan is the new offsets of a group.
type ResetPlan struct {
	Group    string       `json:"-"`
	Share    bool         `json:"-"`
	Moves    []OffsetMove `json:"moves"`         // sorted by topic and partition
	Time     time.Time    `json:"time,omitzero"` // what a time or an age was understood as
	Warnings []string     `json:"warnings"`
}

// OffsetMove is the change of one offset.
type OffsetMove struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Old       *int64 `json:"old_offset,string"` // nil if there is none
	New       int64  `json:"new_offset,string"`
	// Asked is the offset that was asked for, if that is outside the log. New is then the nearer end of the log.
	Asked *int64 `json:"asked_offset,string"`
	// Start and End are the log start offset and the high watermark, and NewLag is the distance from New to End.
	Start  int64 `json:"start_offset,string"`
	End    int64 `json:"end_offset,string"`
	NewLag int64 `json:"new_lag"`

	topicID [16]byte
}

// newOffsetMove keeps the offset between the start and the end of its partition, as Kafka's own tool does.
func newOffsetMove(p Partition, old *int64, asked int64) OffsetMove {
	m := OffsetMove{
		Topic: p.Topic, Partition: p.Partition, Old: old, New: p.clamp(asked), Start: p.Start, End: p.End, topicID: p.TopicID,
	}
	m.NewLag = p.Skips.Count(m.New, m.End)
	if m.New != asked {
		m.Asked = &asked
	}
	return m
}

// PlanReset returns what a reset would do in the partitions of its Selection. A group with members gets a plan
// with a warning, and Refresh refuses that plan until they have left.
func PlanReset(ctx context.Context, c Cluster, g Group, r Reset, partitions []Partition) (ResetPlan, error) {
	if r.Shift != nil {
		partitions = slices.DeleteFunc(partitions, func(p Partition) bool { return g.committed(p.ID) == nil })
	}
	switch {
	case r.Share && g.Type != "" && g.Type != shareType:
		return ResetPlan{}, invalid(FixNotShare, "group %.250q is a %s group, not a share group", g.ID, g.Type)
	case len(partitions) == 0:
		return ResetPlan{}, invalid(FixNoOffsets, "group %.250q has no committed offsets to move", g.ID)
	}
	if err := ReadBounds(ctx, c, partitions, false); err != nil {
		return ResetPlan{}, err
	}
	targets, err := r.To.Resolve(ctx, c, partitions)
	if err != nil {
		return ResetPlan{}, err
	}
	plan := ResetPlan{Group: g.ID, Share: r.Share || g.Type == shareType, Time: r.To.Time()}
	for i, p := range partitions {
		old, asked := g.committed(p.ID), targets[i]
		if r.Shift != nil {
			asked = p.Skips.Move(*old, *r.Shift)
		} else if offset, ok := r.To.Offset(); ok {
			asked = offset
		}
		plan.Moves = append(plan.Moves, newOffsetMove(p, old, asked))
	}
	plan.Warnings = resetWarnings(g, r, plan.Moves)
	if plan.Time.IsZero() {
		return plan, nil
	}
	deleted, err := deletedTimeWarnings(ctx, c, partitions, plan.Time)
	plan.Warnings = append(plan.Warnings, deleted...)
	return plan, err
}

// Refresh checks a plan that a user has been looking at against the group as it is now, and completes its moves. It
// fails if another offset has been committed since, or if a new offset has left its log.
func (p *ResetPlan) Refresh(ctx context.Context, c Cluster, g Group) error {
	if g.Members > 0 {
		return g.NotEmptyError()
	}
	if g.Type != "" && p.Share != (g.Type == shareType) {
		return fmt.Errorf("group %.250q has become a %s group; %w", g.ID, g.Type, ErrOutdated)
	}
	topics, err := DescribeTopics(ctx, c, Target{}, slices.Collect(maps.Keys(p.byTopic())))
	if err != nil {
		return err
	}
	partitions := make([]Partition, len(p.Moves))
	for i, m := range p.Moves {
		if topics[m.Topic] == nil {
			return UnknownTopicError{m.Topic}
		}
		if int(m.Partition) >= len(topics[m.Topic]) {
			return fmt.Errorf("%s-%d does not exist any more; %w", m.Topic, m.Partition, ErrOutdated)
		}
		partitions[i] = topics[m.Topic][m.Partition]
	}
	if err := ReadBounds(ctx, c, partitions, false); err != nil {
		return err
	}
	for i, m := range p.Moves {
		at := partitions[i]
		now, was := offsetText(g.committed(at.ID)), offsetText(m.Old)
		if now != was && now != offsetText(&m.New) { // a plan may be applied twice
			return fmt.Errorf("the offset of %v has changed from %s to %s since the preview; %w", at.ID, was, now, ErrOutdated)
		}
		if at.clamp(m.New) != m.New {
			return fmt.Errorf("offset %d is outside %v, which now goes from %d to %d; %w",
				m.New, at.ID, at.Start, at.End, ErrOutdated)
		}
		p.Moves[i] = newOffsetMove(at, m.Old, m.New)
	}
	return nil
}

func offsetText(offset *int64) string {
	if offset == nil {
		return "none"
	}
	return fmt.Sprint(*offset)
}

func (p *ResetPlan) byTopic() map[string][]OffsetMove {
	return groupBy(p.Moves, func(m OffsetMove) string { return m.Topic })
}

// AwaitCoordinator repeats a call while the coordinator is being elected or is loading, up to a limit. A reset that
// creates the first group of a cluster has to wait for that.
func AwaitCoordinator(ctx context.Context, limit time.Duration, call func() error) error {
	return retry(ctx, limit, call, kerr.CoordinatorLoadInProgress, kerr.NotCoordinator, kerr.CoordinatorNotAvailable)
}

// Apply stores the offsets. It waits for the coordinator up to a limit.
func (p *ResetPlan) Apply(ctx context.Context, c Cluster, limit time.Duration) error {
	store := p.commitOffsets
	if p.Share {
		store = p.alterStartOffsets
	}
	err := AwaitCoordinator(ctx, limit, func() error { return store(ctx, c) })
	if errors.Is(err, kerr.NonEmptyGroup) || errors.Is(err, kerr.UnknownMemberID) {
		return Group{ID: p.Group}.NotEmptyError()
	}
	return err
}

func (p *ResetPlan) commitOffsets(ctx context.Context, c Cluster) error {
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group = p.Group
	req.Version = 9 // the last that has the names of topics; a client may negotiate one that has their ids
	names := make(map[[16]byte]string)
	for topic, moves := range p.byTopic() {
		t := kmsg.OffsetCommitRequestTopic{Topic: topic, TopicID: moves[0].topicID}
		names[t.TopicID] = topic
		for _, m := range moves {
			commit := kmsg.NewOffsetCommitRequestTopicPartition()
			commit.Partition, commit.Offset = m.Partition, m.New
			t.Partitions = append(t.Partitions, commit)
		}
		req.Topics = append(req.Topics, t)
	}
	resp, err := request[*kmsg.OffsetCommitResponse](ctx, c, Target{Role: GroupCoordinator, Group: p.Group}, req)
	if err != nil {
		return err
	}
	var errs []error
	for _, t := range resp.Topics {
		for _, result := range t.Partitions {
			errs = append(errs, resetError(cmp.Or(t.Topic, names[t.TopicID]), result.Partition, result.ErrorCode))
		}
	}
	return errors.Join(errs...)
}

func (p *ResetPlan) alterStartOffsets(ctx context.Context, c Cluster) error {
	req := kmsg.NewPtrAlterShareGroupOffsetsRequest()
	req.GroupID = p.Group
	for topic, moves := range p.byTopic() {
		t := kmsg.AlterShareGroupOffsetsRequestTopic{Topic: topic}
		for _, m := range moves {
			t.Partitions = append(t.Partitions,
				kmsg.AlterShareGroupOffsetsRequestTopicPartition{Partition: m.Partition, StartOffset: m.New})
		}
		req.Topics = append(req.Topics, t)
	}
	resp, err := request[*kmsg.AlterShareGroupOffsetsResponse](ctx, c, Target{Role: GroupCoordinator, Group: p.Group}, req)
	if err != nil {
		return err
	}
	errs := []error{ResponseError(resp.ErrorCode, resp.ErrorMessage)}
	for _, t := range resp.Topics {
		for _, result := range t.Partitions {
			errs = append(errs, resetError(t.Topic, result.Partition, result.ErrorCode))
		}
	}
	return errors.Join(errs...)
}

func resetError(topic string, partition int32, code int16) error {
	if code == 0 {
		return nil
	}
	return fmt.Errorf("%s-%d was not reset: %w", topic, partition, kerr.ErrorForCode(code))
}
