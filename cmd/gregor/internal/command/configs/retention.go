package configs

import (
	"context"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/client/question"
	changes "gregor/internal/admin"
	"gregor/internal/admin/consequence"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
	"gregor/internal/protocol/diskapi"
)

// newLimits returns the retention limits among values as KEY=VALUE, or "" if there are none.
func newLimits(values map[string]*string) string {
	var set []string
	for _, key := range []string{"retention.ms", "retention.bytes", "log.retention.ms", "log.retention.bytes"} {
		if value := values[key]; value != nil && !strings.HasPrefix(*value, "-") {
			set = append(set, key+"="+*value)
		}
	}
	return strings.Join(set, " with ")
}

// judgeRetention says what a lower retention deletes. If that does not free a full disk, it also says what does. It
// says nothing if the broker cannot be asked.
func (r Resource) judgeRetention(
	ctx context.Context, s *admin.Session, settings []Setting, values map[string]*string, judged []consequence.Consequence,
) (found []consequence.Consequence) {
	change, isLowered := changes.LoweredRetention(r.kind, r.name, values, judged)
	limits := newLimits(values)
	if !isLowered && limits == "" {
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
	var effect protocol.RetentionEffect
	if isLowered {
		_, _ = question.Ask(ctx, asking, protocol.PreviewRetention, change, &effect) // not every broker has it
		found = changes.RetentionConsequences(effect)
	}
	full, ok := fullDisk(ctx, asking)
	if !ok || limits == "" {
		return found
	}
	policy := ByKey(settings)["cleanup.policy"]
	if next := values["cleanup.policy"]; next != nil {
		policy = *next
	}
	text := "a disk is full, but " + limits + " frees nothing in this topic"
	switch {
	case r.kind == kmsg.ConfigResourceTypeTopic && !strings.Contains(policy, "delete"):
		text += ", because its cleanup.policy lacks delete; " + advice.Untrimmable.Steps()
	case r.kind != kmsg.ConfigResourceTypeTopic, isLowered && effect.Examined == 0:
		text = "a disk is full, and " + limits + " frees only whole segments. If writes do not resume: " + full.Fix
	case effect.Examined > 0 && effect.Examined == effect.Partitions && effect.Bytes == 0:
		text += " now, because no whole segment is beyond the limit; " + advice.OneSegment.Steps()
	default:
		return found
	}
	return append(found, consequence.Consequence{Text: text})
}

// judgeGrowth says what a longer retention does to the disks. It says nothing if the broker cannot be asked.
func (r Resource) judgeGrowth(ctx context.Context, s *admin.Session, values map[string]*string) []consequence.Consequence {
	change, ok := changes.ChangedRetention(r.kind, r.name, values)
	if !ok {
		return nil
	}
	ctx, cancel := s.BestEffort(ctx)
	defer cancel()
	client, err := s.Connection.Client(ctx, question.ClientOptions()...)
	if err != nil {
		return nil
	}
	defer client.Close()
	var clauses []string
	_, _ = question.Ask(ctx, &admin.Session{Client: client}, diskapi.PreviewGrowth, change, &clauses)
	return changes.GrowthConsequences(clauses)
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
