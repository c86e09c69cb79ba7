package topicview

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/configview"
	"gregor/broker/internal/operate/inspect/selector"
)

// Trim says which records of a topic to delete: those before Offset, those before Time, or with neither all of them.
type Trim struct {
	Topic      string
	Partitions string // as in "0-3,7"; empty for all
	Offset     *int64
	Time       time.Time
	// Asked is the position as the user wrote it. A token only fits the same text.
	Asked string
}

// TrimPlan is what a trim deletes. Its offsets are fixed, so records that arrive later are kept.
type TrimPlan struct {
	Cuts []Cut `json:"partitions"`
	// Records counts offsets, including those of transaction markers and of records that compaction has removed.
	Records  int64    `json:"records"`
	Warnings []string `json:"warnings"`
	// Token has the new start offsets, and a checksum that changes with the topic's id and with each leader's epoch. An
	// offset may name another record in a topic that was created again, or after an unclean election.
	Token string `json:"plan"`

	topic string
}

// Cut moves the start of one partition.
type Cut struct {
	Partition int32 `json:"partition"`
	OldStart  int64 `json:"old_start_offset,string"`
	NewStart  int64 `json:"new_start_offset,string"`
	End       int64 `json:"end_offset,string"`

	of selector.Partition
}

// Records returns how many offsets the cut deletes.
func (c Cut) Records() int64 { return max(c.NewStart-c.OldStart, 0) }

// PlanTrim returns what a trim would delete, and refuses what DeleteRecords would refuse. With the token of an earlier
// plan, it takes the offsets from there. The new plan has the same token only if the earlier one is still valid.
func PlanTrim(ctx context.Context, c relay.Caller, t Trim, token string) (TrimPlan, error) {
	settings := SettingsIfAllowed(ctx, c, t.Topic)
	selected, err := t.partitions(ctx, c, settings)
	if err != nil {
		return TrimPlan{}, err
	}
	starts, ends, err := selector.Bounds(ctx, c, selected)
	if err != nil {
		return TrimPlan{}, err
	}
	fixed, wanted := decodeStarts(token), ends
	if token == "" && !t.Time.IsZero() {
		if wanted, err = selector.OffsetsAt(ctx, c, selected, t.Time); err != nil {
			return TrimPlan{}, err
		}
	}
	plan := TrimPlan{Cuts: []Cut{}, Warnings: []string{}, topic: t.Topic}
	if target := settings.Find("gregor.deliver.to").Value; target != nil && *target != "" {
		plan.Warnings = append(plan.Warnings, "Records that still wait for delivery to "+*target+" are deleted too.")
	}
	if groups := settings.Find("gregor.retention.groups").Value; groups != nil && *groups != "" {
		plan.Warnings = append(plan.Warnings, "Records that these groups have not finished are deleted too: "+*groups+".")
	}
	for i, p := range selected {
		cut := Cut{Partition: p.Partition, OldStart: starts[i], NewStart: ends[i], End: ends[i], of: p}
		switch {
		case token != "":
			cut.NewStart = fixed[p.Partition]
		case t.Offset != nil:
			cut.NewStart = *t.Offset
		case wanted[i] >= 0:
			cut.NewStart = min(wanted[i], cut.End)
		}
		if cut.NewStart > cut.End { // an offset meant for another partition, or a Unix time, must not empty this one
			return TrimPlan{}, kafkaerr.New(kerr.InvalidRequest,
				"%v ends at offset %d, before %d; choose other partitions, or write end to delete everything",
				p.ID, cut.End, cut.NewStart)
		}
		// Retention may have passed an offset of the token, which then deletes nothing.
		if cut.Records() > 0 || fixed[p.Partition] > 0 {
			plan.Cuts, plan.Records = append(plan.Cuts, cut), plan.Records+cut.Records()
		}
	}
	plan.Token = t.encode(plan.Cuts)
	return plan, nil
}

func (t Trim) partitions(ctx context.Context, c relay.Caller, settings configview.Settings) ([]selector.Partition, error) {
	if err := c.Request().Check(api.Delete, api.Topic(t.Topic)); err != nil {
		return nil, err
	}
	if strings.Contains(t.Topic, ":") { // a selector would take the rest for partitions
		return nil, unknownTopic(t.Topic)
	}
	if IsInternal(t.Topic) {
		return nil, kafkaerr.New(kerr.InvalidRequest,
			"topic %s is internal: it holds the brokers' own state, such as offsets, and cannot be trimmed", t.Topic)
	}
	if policy := settings.Find("cleanup.policy").Value; policy != nil && !strings.Contains(*policy, "delete") {
		return nil, kafkaerr.New(kerr.PolicyViolation,
			"topic %s has cleanup.policy=%s; only a topic whose policy includes delete can be trimmed", t.Topic, *policy)
	}
	if t.Partitions == "" {
		return selector.Select(ctx, c, api.Delete, []string{t.Topic})
	}
	return selector.Select(ctx, c, api.Delete, []string{t.Topic + ":" + t.Partitions})
}

func (t Trim) encode(cuts []Cut) string {
	token, sum := make([]byte, crc32.Size), crc32.NewIEEE()
	fmt.Fprintf(sum, "%q %q %q", t.Topic, t.Partitions, t.Asked)
	for _, cut := range cuts {
		token = kbin.AppendVarlong(kbin.AppendVarint(token, cut.Partition), cut.NewStart)
		fmt.Fprintln(sum, cut.of.TopicID, cut.of.LeaderEpoch, cut.Partition, cut.NewStart)
	}
	binary.BigEndian.PutUint32(token, sum.Sum32())
	return base64.RawURLEncoding.EncodeToString(token)
}

// decodeStarts reads as much of a token as it can. The plan for a damaged one gets another token.
func decodeStarts(token string) map[int32]int64 {
	b, _ := base64.RawURLEncoding.DecodeString(token)
	r, starts := kbin.Reader{Src: b}, make(map[int32]int64)
	for r.Uint32(); r.Ok() && len(r.Src) > 0 && len(starts) < selector.MaxPartitions; {
		partition := r.Varint()
		starts[partition] = max(r.Varlong(), 0)
	}
	return starts
}

// Apply deletes the records. Each leader does its part by itself, so after an error some partitions may be trimmed.
func (p TrimPlan) Apply(ctx context.Context, c relay.Caller) error {
	byLeader := make(map[int32][]kmsg.DeleteRecordsRequestTopicPartition)
	for _, cut := range p.Cuts {
		byLeader[cut.of.Leader] = append(byLeader[cut.of.Leader],
			kmsg.DeleteRecordsRequestTopicPartition{Partition: cut.Partition, Offset: cut.NewStart})
	}
	var calls []func() error
	for _, leader := range slices.Sorted(maps.Keys(byLeader)) {
		req := kmsg.NewPtrDeleteRecordsRequest()
		req.Topics = []kmsg.DeleteRecordsRequestTopic{{Topic: p.topic, Partitions: byLeader[leader]}}
		calls = append(calls, func() error { return deleteRecords(ctx, c, leader, req) })
	}
	return relay.Together(calls...)
}

func deleteRecords(ctx context.Context, c relay.Caller, leader int32, req *kmsg.DeleteRecordsRequest) error {
	resp, err := relay.Send[*kmsg.DeleteRecordsResponse](ctx, c, leader, req)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			switch code := kerr.TypedErrorForCode(p.ErrorCode); code {
			case nil:
			case kerr.RequestTimedOut, kerr.KafkaStorageError:
				return kafkaerr.New(code, "not every replica of %s-%d has stored the trim (%s), so the records may return; "+
					"repeat it when the cluster is healthy", t.Topic, p.Partition, code.Message)
			default:
				return kafkaerr.New(code, "trimming %s-%d failed with %s; a new preview shows what is left to delete",
					t.Topic, p.Partition, code.Message)
			}
		}
	}
	return nil
}
