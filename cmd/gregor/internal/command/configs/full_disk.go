package configs

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/question"
	"gregor/internal/admin/consequence"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
)

// retention is the limits that an update sets. Those that it leaves alone are -1.
type retention struct {
	ms, bytes int64
	text      string // as KEY=VALUE; empty if there are none
}

// newRetention reads the limits whose keys have the given prefix.
func newRetention(values map[string]*string, prefix string) retention {
	var set []string
	limit := func(key string) int64 {
		if values[key] == nil {
			return -1
		}
		n, err := strconv.ParseInt(*values[key], 10, 64)
		if err != nil || n < 0 {
			return -1
		}
		set = append(set, key+"="+*values[key])
		return n
	}
	r := retention{ms: limit(prefix + "retention.ms"), bytes: limit(prefix + "retention.bytes")}
	r.text = strings.Join(set, " with ")
	return r
}

// mayFree reports whether the limits delete the oldest segment of a partition, or whether that is not known.
func (r retention) mayFree(p protocol.PartitionPlan) bool {
	if len(p.Segments) == 0 || p.Segments[0].Count > 1 {
		return true
	}
	oldest := p.Segments[0]
	bySize := r.bytes >= 0 && p.Bytes-oldest.Bytes >= r.bytes
	byAge := r.ms >= 0 && time.Since(oldest.Newest).Milliseconds() > r.ms
	return oldest.Bytes > 0 && (bySize || byAge)
}

// judgeOnFullDisk tells an operator who lowers a retention to free a full disk if that does not work, and what does. It
// says nothing if the broker cannot be asked.
func (r Resource) judgeOnFullDisk(
	ctx context.Context, s *admin.Session, settings []Setting, values map[string]*string,
) []consequence.Consequence {
	limits := newRetention(values, "log.")
	if r.kind == kmsg.ConfigResourceTypeTopic {
		limits = newRetention(values, "")
	}
	if limits.text == "" {
		return nil
	}
	ctx, cancel := s.BestEffort(ctx)
	defer cancel()
	client, err := s.Connection.Client(ctx, question.ClientOptions()...) // that of the session cannot ask questions
	if err != nil {
		return nil
	}
	defer client.Close()
	asking := &admin.Session{Client: client}
	full, ok := fullDisk(ctx, asking)
	if !ok {
		return nil
	}
	if r.kind != kmsg.ConfigResourceTypeTopic {
		text := "a disk is full, and " + limits.text + " frees only whole segments. If writes do not resume: " + full.Fix
		return []consequence.Consequence{{Text: text}}
	}
	policy := ByKey(settings)["cleanup.policy"]
	if next := values["cleanup.policy"]; next != nil {
		policy = *next
	}
	why := whyNothingIsFreed(ctx, asking, r.name, policy, limits)
	if why == "" {
		return nil
	}
	return []consequence.Consequence{{Text: "a disk is full, but " + limits.text + " frees " + why}}
}

// fullDisk returns the problem of a disk in the cluster that rejects producers.
func fullDisk(ctx context.Context, s *admin.Session) (problem.Problem, bool) {
	var all problem.List
	_, _ = question.Ask(ctx, s, protocol.ClusterProblems, problem.Scope{All: true}, &all) // not every broker has it
	for _, p := range all {
		if p.Kind.Name == problem.WritesStopped.Name || p.Kind.Name == problem.DiskFull.Name {
			return p, true
		}
	}
	return problem.Problem{}, false
}

// whyNothingIsFreed returns what follows "frees" in the warning, or "" if the limits may delete a segment of the topic.
func whyNothingIsFreed(ctx context.Context, s *admin.Session, topic, policy string, limits retention) string {
	if !strings.Contains(policy, "delete") {
		return "nothing in this topic, because its cleanup.policy lacks delete; " + advice.Untrimmable.Steps()
	}
	var e protocol.TopicExplanation
	_, err := question.Ask(ctx, s, protocol.ExplainTopic, protocol.Subject{Name: topic}, &e)
	if err != nil || slices.ContainsFunc(e.Partitions, limits.mayFree) {
		return ""
	}
	where := "this topic"
	if e.Omitted.Partitions > 0 {
		where = "the largest partitions of this topic"
	}
	return "nothing in " + where + " now, because no whole segment is beyond the limit; " + advice.OneSegment.Steps()
}
