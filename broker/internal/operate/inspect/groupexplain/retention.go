package groupexplain

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/records/unfinished"
	"gregor/broker/internal/replication/replica"
)

// retentionQuestion asks a broker what a group holds and has lost there, by topic.
const retentionQuestion = relay.Question[[]byte, map[string]retained]("groups.retention")

type retained struct {
	HeldBytes int64                       `json:"held_bytes"`
	Lost      map[unfinished.Reason]int64 `json:"lost"`
	Missing   string                      `json:"missing,omitempty"` // describes the loss of one partition
}

func (r retained) plus(o retained) retained {
	sum := retained{r.HeldBytes + o.HeldBytes, map[unfinished.Reason]int64{}, cmp.Or(r.Missing, o.Missing)}
	maps.Copy(sum.Lost, r.Lost)
	for reason, records := range o.Lost {
		sum.Lost[reason] += records
	}
	return sum
}

// topicsKeptFor returns the topics that name a group in gregor.retention.groups.
func (c Config) topicsKeptFor(group string) (topics []*replica.Topic) {
	for _, t := range c.Catalog.Unsorted() {
		if slices.Contains(t.Config().RetentionGroups, group) {
			topics = append(topics, t)
		}
	}
	return topics
}

func (c Config) answerRetention(ctx context.Context, req api.Request, id []byte) (map[string]retained, error) {
	group := string(id)
	if err := req.Check(api.Describe, api.Group(group)); err != nil {
		return nil, err
	}
	topics := map[string]retained{}
	for _, t := range c.topicsKeptFor(group) {
		topics[t.Name] = retained{HeldBytes: c.heldBytes(ctx, t, group)}
	}
	for _, l := range c.Losses.All() {
		if l.Group == group {
			topics[l.Topic] = topics[l.Topic].plus(retained{Lost: map[unfinished.Reason]int64{l.Reason: l.Records}})
		}
	}
	for _, t := range c.Catalog.Unsorted() {
		if missing := describeMissing(t); missing != "" {
			topics[t.Name] = topics[t.Name].plus(retained{Missing: missing})
		}
	}
	maps.DeleteFunc(topics, func(name string, _ retained) bool { return !req.May(api.Describe, api.Topic(name)) })
	return topics, nil
}

// describeMissing names the missing offsets of the first partition of t that has any and that this broker leads.
func describeMissing(t *replica.Topic) string {
	for _, p := range t.Partitions() {
		if p.Log == nil || !p.Leadership().IsLeader {
			continue
		}
		if err := p.Log.CheckComplete(0, math.MaxInt64); err != nil {
			return fmt.Sprintf("In %s, %v.", p.ID(), err)
		}
	}
	return ""
}

// heldBytes returns what a group keeps beyond the retention in the partitions of t that this broker leads.
func (c Config) heldBytes(ctx context.Context, t *replica.Topic, group string) (bytes int64) {
	for _, p := range t.Partitions() {
		if p.CheckLeader() != nil {
			continue
		}
		f, err := c.Maintenance.Forecast(ctx, p)
		if err != nil {
			continue // the explanation of the topic reports it
		}
		for _, h := range f.Holds {
			if h.Group == group {
				bytes += f.HeldBytes(h)
			}
		}
	}
	return bytes
}

// askRetention adds up the answers of the brokers that give one.
func (c Config) askRetention(ctx context.Context, caller relay.Caller, f *facts) map[string]retained {
	if f.view.Type != shareType && len(c.topicsKeptFor(f.view.ID)) == 0 {
		return nil
	}
	replies, _, _ := relay.AskAll(ctx, caller, retentionQuestion, []byte(f.view.ID))
	topics := map[string]retained{}
	for _, reply := range replies {
		for name, r := range reply.Value {
			topics[name] = topics[name].plus(r)
		}
	}
	return topics
}

// retentionNotes says what the group holds on the disks, and what it has lost since the brokers started.
func (f *facts) retentionNotes() (notes []string) {
	for _, topic := range slices.Sorted(maps.Keys(f.retained)) {
		r := f.retained[topic]
		if r.Missing != "" && slices.Contains(f.view.Topics, topic) {
			notes = append(notes, r.Missing+" Until then, share groups wait there, and so do other groups "+
				"if the topic has gregor.retention.groups.")
		}
		if _, compacted := r.Lost[unfinished.Compacted]; compacted {
			notes = append(notes, fmt.Sprintf("The group has read %s as a compacted topic, where a newer record with the "+
				"same key can remove a waiting job. To deliver every job, use cleanup.policy=delete.", topic))
		}
		for _, loss := range []struct {
			reason unfinished.Reason
			format string
		}{
			{unfinished.Deleted, "Retention or a trim deleted %s of %s that the group had not finished."},
			{unfinished.BeforeStart, "The group started after %s of %s that it never received."},
			{unfinished.GivenUp, "The group gave up %s of %s without a dead letter."},
			{unfinished.Compacted, "Compaction removed at least %s of %s that the group had not finished."},
			{unfinished.Missing, "The group passed %s of %s that the log had lost."},
			{unfinished.TopicDeleted, "The group had not finished %s of %s when that topic was deleted."},
			{unfinished.GroupDeleted, "The group had not finished %s of %s when its offsets were deleted."},
			{unfinished.Reset, "A reset skipped %s of %s that the group had not finished."},
		} {
			if n := r.Lost[loss.reason]; n > 0 {
				notes = append(notes, fmt.Sprintf(loss.format, prose.Count(n, "record"), topic))
			}
		}
		if r.HeldBytes > 0 {
			notes = append(notes, fmt.Sprintf("The group holds %s of %s beyond the retention, until it has finished "+
				"these records (gregor.retention.groups).", prose.Bytes(r.HeldBytes), topic))
		}
	}
	return notes
}
