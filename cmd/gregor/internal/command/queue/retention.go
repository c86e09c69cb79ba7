package queue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/cmd/gregor/internal/command/configs"
	"gregor/internal/protocol"
)

const (
	groupsKey = "gregor.retention.groups"
	policyKey = "cleanup.policy"
)

var errUnlistable = fmt.Errorf("%s cannot list a group with a comma or outer spaces in its name", groupsKey)

// hold makes the retention of a topic wait for a group.
type hold struct{ topic, group string }

// replayGroup is the group whose offsets tell the broker which dead letters of the queue have been replayed.
func (q *queue) replayGroup() string { return protocol.ReplayGroup(q.topic, q.group) }

func listHas(list, item string) bool {
	return slices.ContainsFunc(strings.Split(list, ","), func(s string) bool { return strings.TrimSpace(s) == item })
}

// listWith returns the value of groupsKey with the group of h. present is nil if the key is not set. An empty list
// stays empty: with it, the owner has asked for unfinished records to expire.
func (h hold) listWith(present *string) (list string, err error) {
	switch {
	case present != nil && (*present == "" || listHas(*present, h.group)):
		return *present, nil
	case !listHas(h.group, h.group):
		return "", errUnlistable
	case present == nil:
		return h.group, nil
	}
	return *present + "," + h.group, nil
}

// cannotHold reports whether err says that groupsKey is not available to this user, group or cluster.
func cannotHold(err error) bool {
	return errors.Is(err, errUnlistable) || errors.Is(err, kerr.InvalidConfig) || errors.Is(err, kerr.PolicyViolation) ||
		errors.Is(err, kerr.TopicAuthorizationFailed)
}

func checkNotCompacted(topic, policy string) error {
	if listHas(policy, "compact") {
		return fmt.Errorf("topic %q cannot be part of a queue with %s=%s, because compaction deletes a job when a "+
			"later one has the same key; set %[2]s=delete", topic, policyKey, policy)
	}
	return nil
}

// validateHeld gives t the settings that keep its records for t.keptFor, and has the broker validate its creation.
// Where retention cannot wait for a group, the topic gets no limits other than those that the user has given.
func (o *creation) validateHeld(ctx context.Context, t *newTopic) (r kadm.CreateTopicResponse, err error) {
	given := t.settings
	t.settings = maps.Clone(given)
	t.settings[policyKey] = cmp.Or(given[policyKey], new("delete")) // the broker's default may be compact
	if err := checkNotCompacted(t.Topic, *t.settings[policyKey]); err != nil {
		return r, err
	}
	list, refusal := hold{t.Topic, t.keptFor}.listWith(given[groupsKey])
	if refusal == nil {
		t.settings[groupsKey] = &list
		r, refusal = t.create(ctx, o.Admin.ValidateCreateTopics)
	}
	if !cannotHold(refusal) || given[groupsKey] != nil {
		return r, refusal
	}
	delete(t.settings, groupsKey)
	outcome := "keeps all records, also finished ones, until you trim it"
	for _, key := range []string{"retention.ms", "retention.bytes"} {
		t.settings[key] = cmp.Or(given[key], new("-1"))
		if *t.settings[key] != "-1" {
			outcome = "loses unfinished records to its " + key
		}
	}
	r, err = t.create(ctx, o.Admin.ValidateCreateTopics)
	if err == nil && r.Err == nil {
		o.Warnf("topic %q %s, because its retention cannot wait for a group: %s",
			t.Topic, outcome, cmp.Or(errors.Unwrap(refusal), refusal))
	}
	return r, err
}

// planHold plans h for a topic that exists, and has the given settings.
func (o *creation) planHold(ctx context.Context, h hold, present map[string]configs.Setting) error {
	if err := checkNotCompacted(h.topic, valueOf(present[policyKey])); err != nil {
		return err
	}
	old := present[groupsKey].Value
	list, err := h.listWith(old)
	if err == nil && old != nil && list == *old {
		return nil
	}
	if err == nil {
		_, err = configs.Topic(h.topic).Prepare(ctx, o.Session, map[string]*string{groupsKey: &list})
	}
	switch {
	case err == nil:
		o.holds = append(o.holds, h)
		o.plan.Settings = append(o.plan.Settings, configs.Difference{Key: groupsKey, Old: old, New: &list})
	case !cannotHold(err):
		return err
	case valueOf(present["retention.ms"]) != "-1" || valueOf(present["retention.bytes"]) != "-1":
		o.Warnf("retention may delete unfinished records of topic %q unless you set its retention.ms and "+
			"retention.bytes to -1, because it cannot wait for a group: %v", h.topic, err)
	}
	return nil
}

// add appends to the topic's list, so that two groups which are set up at the same time both get into it.
func (h hold) add(ctx context.Context, client *kadm.Client) error {
	change := []kadm.AlterConfig{{Op: kadm.AppendConfig, Name: groupsKey, Value: &h.group}}
	r, err := kadm.FirstE(client.AlterTopicConfigs(ctx, change, h.topic))
	if err = cmp.Or(err, r.Err); err != nil {
		return fmt.Errorf("adding %q to %s: %w", h.group, groupsKey, admin.BrokerError(err, r.ErrMessage))
	}
	return nil
}

// releaseReplayed lets the dead letters expire that a complete replay has dealt with. A failure only keeps them longer.
func (r *replay) releaseReplayed(ctx context.Context) {
	ctx, cancel := r.RenewTimeout(ctx)
	defer cancel()
	settings, err := r.describe(ctx, configs.Topic(r.letters.Topic))
	if err == nil && !listHas(valueOf(settings[groupsKey]), r.replayGroup()) {
		return
	}
	var offsets kadm.Offsets
	for _, p := range r.bounds {
		offsets.AddOffset(p.Topic, p.Partition, p.End, -1)
	}
	if err := r.Admin.CommitAllOffsets(ctx, r.replayGroup(), offsets); err != nil {
		r.Warnf("the replayed dead letters may not expire until a replay can commit the offsets of group %q: %v",
			r.replayGroup(), r.Connection.Explain(err))
	}
}
