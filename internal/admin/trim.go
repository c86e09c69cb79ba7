package admin

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/config"
	"gregor/internal/protocol"
	"gregor/internal/protocol/placement"
	"gregor/internal/protocol/topickey"
)

// Trim says which records to delete.
type Trim struct {
	Partitions []Partition // at least one, and all of one topic
	Before     Position
	// Token is that of an earlier plan, whose offsets then replace Before. The new plan has the same token only if the
	// earlier one is still valid, and was made for the same Input, which is what the user wrote.
	Token, Input string
	// Count answers protocol.CountRecords. If it is nil or fails, the plan counts offsets.
	Count func(context.Context, protocol.CountQuery) (map[int32]int64, error)
}

// TrimPlan is what a trim deletes. Its offsets are fixed, so records that arrive later are kept.
type TrimPlan struct {
	Cuts []Cut `json:"partitions"`
	// Records is an upper limit if AtMost is set. It then includes offsets that were not read, and so may be those of
	// markers, of aborted records or of compaction's gaps.
	Records  int64     `json:"records"`
	AtMost   bool      `json:"records_at_most"`
	Time     time.Time `json:"time,omitzero"` // what a time or an age was understood as
	Warnings []string  `json:"warnings"`
	// Token has the new start offsets, and a checksum that changes with the topic's id and with each leader's epoch. An
	// offset may name another record in a topic that was created again, or after an unclean election.
	Token string `json:"plan"`

	// repeated are the log starts that need not move. They are sent too: an earlier trim may have missed a replica.
	repeated []Cut
}

// Cut moves the start of one partition.
type Cut struct {
	Partition int32 `json:"partition"`
	OldStart  int64 `json:"old_start_offset,string"`
	NewStart  int64 `json:"new_start_offset,string"`
	End       int64 `json:"end_offset,string"`

	of Partition
	// below is the offset that was asked for. NewStart is lower if skipped offsets come before it.
	below int64
	// counted is nil unless the leader has counted the records.
	counted *int64
}

// cutOf plans the deletion of the records below an offset, by the rule with which the leader chooses the new start.
func cutOf(p Partition, below int64) Cut {
	cut := Cut{Partition: p.Partition, OldStart: p.Start, NewStart: below, End: p.End, of: p, below: below}
	if below > p.Start {
		cut.NewStart = max(p.Skips.StartFor(below), p.Start)
	}
	return cut
}

// Records returns how many records the cut deletes. If AtMost reports true, there may be fewer.
func (c Cut) Records() int64 {
	if c.counted != nil {
		return *c.counted
	}
	return c.of.Skips.Count(c.OldStart, c.NewStart)
}

// AtMost reports whether Records has counted offsets.
func (c Cut) AtMost() bool { return c.counted == nil && c.Records() > 0 }

// Qualifier returns the words that must precede the number of records.
func (p TrimPlan) Qualifier() string {
	if p.AtMost {
		return "up to "
	}
	return ""
}

// count fills in the records of a plan and its cuts.
func (t Trim) count(ctx context.Context, plan *TrimPlan) {
	q := protocol.CountQuery{Topic: t.Partitions[0].Topic, Below: make(map[int32]int64)}
	for _, cut := range plan.Cuts {
		q.Below[cut.Partition] = cut.NewStart
	}
	var counts map[int32]int64
	if t.Count != nil && len(plan.Cuts) > 0 {
		counts, _ = t.Count(ctx, q) // Apache Kafka cannot tell, and AtMost then says so
	}
	for i := range plan.Cuts {
		cut := &plan.Cuts[i]
		if n, ok := counts[cut.Partition]; ok {
			cut.counted = &n
		}
		plan.Records += cut.Records()
		plan.AtMost = plan.AtMost || cut.AtMost()
	}
}

// PlanTrim returns what a trim would delete.
func PlanTrim(ctx context.Context, c Cluster, t Trim) (plan TrimPlan, err error) {
	if plan.Warnings, err = t.check(ctx, c); err != nil {
		return TrimPlan{}, err
	}
	if err := ReadBounds(ctx, c, t.Partitions, false); err != nil {
		return TrimPlan{}, err
	}
	starts, err := t.newStarts(ctx, c)
	if err != nil {
		return TrimPlan{}, err
	}
	plan.Cuts = []Cut{}
	for i, p := range t.Partitions {
		cut := cutOf(p, starts[i])
		switch {
		case cut.below > cut.End: // an offset meant for another partition, or a Unix time, must not empty this one
			return TrimPlan{}, invalid(FixBeyondEnd, "%v ends at offset %d, before %d", p.ID, cut.End, cut.below)
		case cut.NewStart > cut.OldStart, t.Token != "" && cut.below > 0: // retention may have passed an offset of the token
			plan.Cuts = append(plan.Cuts, cut)
		case max(p.Start, cut.below) > 0:
			cut.NewStart, cut.below = p.Start, max(p.Start, cut.below)
			plan.repeated = append(plan.repeated, cut)
		}
	}
	t.count(ctx, &plan)
	if t.Token == "" {
		plan.Time = t.Before.Time()
	}
	plan.Token = t.encode(plan.Cuts)
	return plan, nil
}

// check anticipates the refusals of DeleteRecords, which give no reason and would not show in a preview.
func (t Trim) check(ctx context.Context, c Cluster) (warnings []string, err error) {
	const policyKey = "cleanup.policy"
	if t.Before.Time().After(time.Now()) { // a mistyped year or time zone must not empty the topic
		return nil, invalid(FixFuture, "%v is in the future", t.Before)
	}
	topic := t.Partitions[0].Topic
	if t.Partitions[0].Internal {
		return nil, errorf(kerr.InvalidRequest,
			"topic %q is internal; the brokers delete its records when they are obsolete", topic)
	}
	// Trimming needs no right to read the settings.
	settings, err := DescribeSettings(ctx, c, Target{}, kmsg.ConfigResourceTypeTopic, []string{topic},
		policyKey, topickey.DeliverTo, topickey.RetentionGroups, config.TieringKey)
	if policy, ok := settings[topic][policyKey]; ok && !strings.Contains(policy.Value, "delete") {
		return nil, errorf(kerr.PolicyViolation,
			"topic %q has %s=%s; only a topic whose policy includes delete can be trimmed", topic, policyKey, policy.Value)
	}
	warnings = []string{}
	if IsWithheld(err) {
		warnings = append(warnings, "The settings of the topic were not checked, because the cluster does not describe them.")
	}
	if target := settings[topic][topickey.DeliverTo].Value; target != "" {
		warnings = append(warnings, "Records that still wait for delivery to "+target+" are deleted too.")
	}
	if groups := settings[topic][topickey.RetentionGroups].Value; groups != "" {
		warnings = append(warnings, "Records that these groups have not finished are deleted too: "+groups+".")
	}
	if strings.EqualFold(settings[topic][config.TieringKey].Value, "true") {
		warnings = append(warnings, "A segment that is already in tiered storage keeps its trimmed records there "+
			"until a trim or retention passes the whole segment.")
	}
	return warnings, nil
}

// newStarts returns the offset that is asked for in each partition, which may lie outside its bounds.
func (t Trim) newStarts(ctx context.Context, c Cluster) ([]int64, error) {
	if t.Token != "" {
		return t.decode(), nil
	}
	if offset, ok := t.Before.Offset(); ok {
		return slices.Repeat([]int64{offset}, len(t.Partitions)), nil
	}
	return t.Before.Resolve(ctx, c, t.Partitions)
}

func (t Trim) encode(cuts []Cut) string {
	token, sum := make([]byte, crc32.Size), crc32.NewIEEE()
	fmt.Fprint(sum, t.Input)
	for _, cut := range cuts {
		token = kbin.AppendVarlong(kbin.AppendVarint(token, cut.Partition), cut.below)
		fmt.Fprintln(sum, cut.of.TopicID, cut.of.LeaderEpoch, cut.Partition, cut.below)
	}
	binary.BigEndian.PutUint32(token, sum.Sum32())
	return base64.RawURLEncoding.EncodeToString(token)
}

// decode reads as much of the token as it can. The plan for a damaged one gets another token.
func (t Trim) decode() (starts []int64) {
	b, _ := base64.RawURLEncoding.DecodeString(t.Token)
	r, byPartition := kbin.Reader{Src: b}, make(map[int32]int64)
	r.Uint32() // the checksum
	for r.Ok() && len(r.Src) > 0 && len(byPartition) < len(t.Partitions) {
		partition := r.Varint()
		byPartition[partition] = max(r.Varlong(), 0)
	}
	for _, p := range t.Partitions {
		starts = append(starts, byPartition[p.Partition])
	}
	return starts
}

// Apply deletes the records. Each leader does its part by itself, so after an error some partitions may be trimmed.
func (p TrimPlan) Apply(ctx context.Context, c Cluster) error {
	requests, deletes := make(map[int32]kmsg.Request), make(map[int32]bool)
	for leader, cuts := range groupBy(slices.Concat(p.Cuts, p.repeated), func(c Cut) int32 { return c.of.Leader }) {
		topic := kmsg.DeleteRecordsRequestTopic{Topic: cuts[0].of.Topic}
		for _, cut := range cuts {
			deletes[cut.Partition] = cut.NewStart > cut.OldStart
			topic.Partitions = append(topic.Partitions,
				kmsg.DeleteRecordsRequestTopicPartition{Partition: cut.Partition, Offset: cut.below})
		}
		req := kmsg.NewPtrDeleteRecordsRequest()
		req.Topics = append(req.Topics, topic)
		requests[leader] = req
	}
	var errs []error
	for _, r := range requestEach[*kmsg.DeleteRecordsResponse](ctx, c, Owner, requests) {
		if r.err != nil {
			errs = append(errs, r.err)
			continue
		}
		for _, t := range r.resp.Topics {
			for _, result := range t.Partitions {
				id := placement.ID{Topic: t.Topic, Partition: result.Partition}
				errs = append(errs, trimError(id, result.ErrorCode, deletes[id.Partition]))
			}
		}
	}
	return errors.Join(errs...)
}

func trimError(id placement.ID, code int16, deletes bool) error {
	switch err := kerr.ErrorForCode(code); {
	case errors.Is(err, kerr.RequestTimedOut):
		return fmt.Errorf("%v is not trimmed on all of its replicas, so the records may return; "+
			"repeat this when gregor cluster status shows them in sync: %w", id, err)
	case errors.Is(err, kerr.KafkaStorageError):
		return fmt.Errorf("%v may be trimmed, but its leader could not store the new start, so the "+
			"records may return; repeat this when its disk has room and works: %w", id, err)
	case err != nil && deletes:
		return fmt.Errorf("%v was not trimmed: %w", id, err)
	}
	return nil
}
