package systemtopic

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/config"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
)

// The exported methods in this file accept the nil row of an ordinary topic, for which they allow everything.

// CheckCreate checks a new topic. It returns the keys to add so that the topic inherits no harmful default: Apache
// Kafka does not send them all.
func (t *Topic) CheckCreate(s *config.Server, partitions int, keys map[string]string) (map[string]string, error) {
	if t == nil {
		return nil, nil
	}
	if t.SinglePartition && partitions != 1 {
		return nil, t.refuse(kerr.InvalidPartitions, "and must have 1 partition, not %d", partitions)
	}
	missing := map[string]string{}
	for _, v := range t.violations(s, keys) {
		if _, given := keys[v.key]; given {
			return nil, t.refuseSetting(v)
		}
		missing[v.key] = v.required
	}
	return missing, nil
}

// CheckAlter checks a change of the topic's own keys. What was wrong before does not stop other changes.
func (t *Topic) CheckAlter(s *config.Server, before, after map[string]string) error {
	if t == nil {
		return nil
	}
	old := t.violations(s, before)
	for _, v := range t.violations(s, after) {
		if !slices.Contains(old, v) {
			return t.refuseSetting(v)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(t.Required)) {
		if _, kept := after[key]; !kept && before[key] == t.Required[key] {
			return t.refuse(kerr.InvalidConfig, "and must not follow the broker's default: keep %s=%s", key, before[key])
		}
	}
	return nil
}

// CheckGrow checks a request for more partitions.
func (t *Topic) CheckGrow() error {
	if t == nil {
		return nil
	}
	return t.refuse(kerr.InvalidPartitions, "which brokers could not find in more partitions: keep their number")
}

// CheckTrim checks a request to delete records.
func (t *Topic) CheckTrim() error {
	if t == nil {
		return nil
	}
	return t.refuse(kerr.InvalidTopicException, "and only the brokers know which of its records are obsolete")
}

// CheckDelete checks the deletion of the topic, given its configuration and those of the topics that stay.
func (t *Topic) CheckDelete(s *config.Server, own *config.Topic, others iter.Seq[*config.Topic]) error {
	if t == nil || own.Mirror != "" || !t.inUse(s, others) { // a mirror can be copied again
		return nil
	}
	return t.refuse(kerr.PolicyViolation, "and cannot be deleted: %s", t.toDelete)
}

func (t *Topic) inUse(s *config.Server, others iter.Seq[*config.Topic]) bool {
	if t.enabled != nil && t.enabled(s) {
		return true
	}
	return t.neededBy != nil && slices.ContainsFunc(slices.Collect(others), t.neededBy)
}

// Restrict returns the configuration by which retention, compaction and elections treat the topic. It only turns
// things off, so a topic with the wrong cleanup.policy keeps all its records.
func (t *Topic) Restrict(c *config.Topic) *config.Topic {
	if t == nil {
		return c
	}
	safe := *c
	safe.RetentionMs, safe.RetentionBytes, safe.UncleanElection = -1, -1, false
	if t.Required[cleanupPolicy] == "compact" {
		safe.CleanupPolicy.Delete = false
	} else {
		safe.CleanupPolicy.Compact = false
	}
	return &safe
}

// Problems reports the wrong settings of a topic with the given keys of its own.
func (t *Topic) Problems(s *config.Server, keys map[string]string) []problem.Problem {
	if t == nil {
		return nil
	}
	var wrong []string
	var right []any
	for _, v := range t.violations(s, keys) {
		wrong = append(wrong, v.key+"="+v.value)
		right = append(right, v.key+"="+v.required)
	}
	if wrong == nil {
		return nil
	}
	return []problem.Problem{{
		Kind:    problem.InternalTopicSettings,
		Cause:   fmt.Sprintf("topic %s holds %s, and must not have %s", t.Name, t.Holds, strings.Join(wrong, " or ")),
		Fix:     "correct that",
		Command: advice.Command("config set", append(right, "--topic", t.Name)...),
	}}
}

// violation is a key whose effective value is not the required one.
type violation struct{ key, value, required string }

// violations is sorted by key.
func (t *Topic) violations(s *config.Server, keys map[string]string) (found []violation) {
	required := requiredOfAll()
	maps.Copy(required, t.Required)
	for _, e := range s.DescribeTopic(keys, slices.Sorted(maps.Keys(required))) {
		if e.Value != nil && *e.Value != required[e.Name] {
			found = append(found, violation{e.Name, *e.Value, required[e.Name]})
		}
	}
	return found
}

func (t *Topic) refuseSetting(v violation) error {
	fix := "set " + v.key + "=" + v.required
	if v.required == "" {
		fix = "leave that key out"
	}
	return t.refuse(kerr.InvalidConfig, "which %s=%.100s would put at risk: %s", v.key, v.value, fix)
}

func (t *Topic) refuse(code *kerr.Error, format string, args ...any) error {
	return refusal{code, fmt.Sprintf("topic %s holds %s, ", t.Name, t.Holds) + fmt.Sprintf(format, args...)}
}

// refusal is a message with Kafka's error code. Package kafkaerr cannot be used here, because it depends on the table.
type refusal struct {
	code *kerr.Error
	text string
}

func (r refusal) Error() string { return r.text }
func (r refusal) Unwrap() error { return r.code }
