package admin

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/term/terminal"
	changes "gregor/internal/admin"
	"gregor/internal/problem/advice"
)

// The keys of a Mismatch that are no settings.
const partitionsKey, replicasKey = "partitions", "replicas"

// Mismatch is a way in which an existing topic differs from the one that the user has asked to create.
type Mismatch struct {
	Topic  string `json:"topic"`
	Key    string `json:"key"`
	Value  string `json:"value"`
	Wanted string `json:"wanted"`
}

func (m Mismatch) String() string {
	count, _ := strconv.Atoi(m.Value)
	switch m.Key {
	case partitionsKey:
		return terminal.Count(count, "partition") + " instead of " + m.Wanted
	case replicasKey:
		return terminal.Count(count, "replica") + " instead of " + m.Wanted
	}
	if m.Value == "" {
		return fmt.Sprintf("no %s instead of %s", m.Key, m.Wanted)
	}
	if m.Wanted == "" {
		return fmt.Sprintf("%s=%s instead of none", m.Key, m.Value)
	}
	return fmt.Sprintf("%s=%s instead of %s", m.Key, m.Value, m.Wanted)
}

// KeepExisting warns of the ways in which topics that exist differ from what the user has asked for, and notes them in
// the change. It never fails: scripts rely on the exit status, and creating a topic needs no right to describe it.
func (s *Session) KeepExisting(ctx context.Context, change *Change, topics ...changes.NewTopic) {
	ctx, cancel := s.BestEffort(ctx)
	defer cancel()
	var all []Mismatch
	for _, t := range topics {
		found, err := s.mismatches(ctx, t)
		if len(found) > 0 {
			s.Warnf("topic %q exists, and has %s", t.Name, describeMismatches(found))
		}
		if err != nil {
			s.Warnf("topic %q exists, and may differ from what you asked for: %v", t.Name, err)
		}
		if (len(found) > 0 || err != nil) && change.Done == nothingToChange {
			change.Done = "Nothing was changed."
		}
		all = append(all, found...)
	}
	if len(all) > 0 {
		change.Drift = all
	}
}

// mismatches compares only what the user has named. With an error, it returns what it has found before.
func (s *Session) mismatches(ctx context.Context, t changes.NewTopic) (found []Mismatch, _ error) {
	if t.Partitions > 0 || t.Replicas > 0 {
		partitions, err := changes.Select(ctx, s.Transport(), changes.Selection{t.Name: nil})
		if err != nil {
			return nil, err
		}
		compare := func(key string, value, wanted int) {
			if wanted > 0 && value != wanted {
				found = append(found, Mismatch{t.Name, key, strconv.Itoa(value), strconv.Itoa(wanted)})
			}
		}
		compare(partitionsKey, len(partitions), int(t.Partitions))
		compare(replicasKey, changes.ReplicationFactor(partitions), int(t.Replicas))
	}
	if len(t.Settings) == 0 {
		return found, nil
	}
	from := changes.Target{Role: changes.Controller}
	all, err := changes.DescribeSettings(ctx, s.Transport(), from, kmsg.ConfigResourceTypeTopic, []string{t.Name})
	if err != nil {
		return found, err
	}
	if all[t.Name] == nil {
		return found, changes.UnknownTopicError{Topic: t.Name}
	}
	for _, key := range slices.Sorted(maps.Keys(t.Settings)) {
		if value, wanted := all[t.Name][key].Value, *t.Settings[key]; !changes.SameValue(key, value, wanted) {
			found = append(found, Mismatch{t.Name, key, value, wanted})
		}
	}
	return found, nil
}

// describeMismatches lists those of one topic, and the commands that remove them.
func describeMismatches(found []Mismatch) advice.Text {
	var texts []string
	var commands []advice.Line
	for _, m := range found {
		texts = append(texts, m.String())
		value, _ := strconv.Atoi(m.Value)
		wanted, _ := strconv.Atoi(m.Wanted)
		switch {
		case m.Key == partitionsKey && wanted < value:
			texts[len(texts)-1] += " (a topic cannot shrink)"
		case m.Key == replicasKey:
			commands = append(commands, advice.Command("topic replicas"))
		case !slices.Contains(commands, advice.Command("topic alter")):
			commands = append(commands, advice.Command("topic alter"))
		}
	}
	text := strings.Join(texts, ", and ")
	if len(commands) == 0 {
		return advice.Text{text}
	}
	return advice.Textf("%s; change it with %s", text, advice.Join(commands, " and "))
}

// Outcome is connect.Options.Outcome for a request that creates or grows a topic. Another client may have done that
// while the request was lost, so it has succeeded only if the topic is as it was planned.
func (s *Session) Outcome(ctx context.Context, key kmsg.Key, planned changes.NewTopic, err error) error {
	if err == nil || s.Connection.Outcome(key, err) != nil {
		return err
	}
	s.AwaitTopics(ctx, int(planned.Partitions), planned.Name)
	if found, failure := s.mismatches(ctx, planned); len(found) > 0 || failure != nil {
		return err
	}
	return nil
}
