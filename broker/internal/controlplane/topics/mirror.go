package topics

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/meta"
	"gregor/internal/protocol/topickey"
)

// This file has the changes that only a mirror link may make, and refuses them to everyone else.

const (
	// mirrorsPerWrite keeps a change within one step of the metadata.
	mirrorsPerWrite = 100
)

// checkMirrorKeys refuses a user's change of the keys that belong to a link.
func checkMirrorKeys(topic string, before, after map[string]string) error {
	if before[topickey.Mirror] == "" {
		if _, set := after[topickey.Mirror]; set {
			return notByHand()
		}
		return nil
	}
	fixed := []string{topickey.Mirror, topickey.WriteEnabled, topickey.Restoring}
	// A copy that stands still may be the last one, so its retention can be raised before a failover.
	if state := before[topickey.Mirror]; !strings.Contains(state, "/paused/") && !strings.Contains(state, "/failed/") {
		fixed = append(CopiedKeys(before), fixed...)
	}
	for _, key := range fixed {
		old, had := before[key]
		if value, has := after[key]; value != old || has != had {
			return followsSource(topic, before[topickey.Mirror], key)
		}
	}
	return nil
}

func notByHand() error {
	return kafkaerr.New(kerr.PolicyViolation, "%s cannot be set by hand; use gregor mirror create", topickey.Mirror)
}

// checkNotMirror refuses new partitions for a mirror topic.
func (a *Admin) checkNotMirror(name string) error {
	if t := a.catalog.ByName(name); t != nil && t.Config().Mirror != "" {
		return followsSource(name, t.Config().Mirror, "number of partitions")
	}
	return nil
}

func followsSource(topic, state, what string) error {
	link, _, _ := strings.Cut(state, "/")
	return kafkaerr.New(kerr.PolicyViolation, "topic %s is a mirror, and link %s decides its %s; make the change at "+
		"the source, or end the copy with gregor mirror promote", topic, link, what)
}

// Active reports whether this broker is the controller, and has all topics in its catalog.
func (a *Admin) Active() bool { return a.control.Seated() && a.announcer.Ready() }

// CreateMirrors creates topics for a link.
func (a *Admin) CreateMirrors(
	ctx context.Context, link string, topics []controller.NewTopic, validateOnly bool,
) ([]CreateResult, error) {
	return a.create(ctx, topics, validateOnly, "link", link)
}

// GrowMirror adds partitions to a topic of a link.
func (a *Admin) GrowMirror(ctx context.Context, link, name string, count int) error {
	return a.grow(ctx, name, int32(count), nil, false, "link", link)
}

// ConfigureMirrors lets edit modify the stored keys of those topics that exist, and brings the catalog up to date with
// them. Unlike AlterConfig, it writes many topics in one step, and only as the controller. edit is called again if
// another broker changes a topic meanwhile.
func (a *Admin) ConfigureMirrors(ctx context.Context, names []string, edit func(topic string, keys map[string]string)) error {
	const attempts = 10
	for chunk := range slices.Chunk(names, mirrorsPerWrite) {
		err := meta.ErrBadVersion
		for i := 0; i < attempts && errors.Is(err, meta.ErrBadVersion); i++ {
			err = a.configureTogether(ctx, chunk, edit)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (a *Admin) configureTogether(ctx context.Context, names []string, edit func(string, map[string]string)) error {
	defer a.replicas.Locks().Lock(names...)()
	var ops []meta.Op
	next := map[*replica.Topic]map[string]string{}
	for _, name := range names {
		t := a.catalog.ByName(name)
		if t == nil {
			continue
		}
		data, version, err := a.tree.Get(ctx, meta.TopicConfigPath(name))
		if err != nil {
			return err
		}
		stored, err := meta.DecodeConfig(data)
		if err != nil {
			return err
		}
		next[t] = map[string]string{}
		maps.Copy(next[t], stored)
		if edit(name, next[t]); maps.Equal(stored, next[t]) {
			continue
		}
		ops = append(ops, meta.SetOp(meta.TopicConfigPath(name), meta.EncodeConfig(next[t]), version))
		if a.settings().InCluster() {
			ops = append(ops, meta.SequentialOp(meta.ConfigChangePrefix, meta.ConfigChange{Entity: "topics/" + name}.Encode()))
		}
	}
	if len(ops) > 0 {
		if err := a.control.Commit(ctx, ops...); err != nil {
			return err
		}
	}
	for t, keys := range next {
		if maps.Equal(t.Overrides(), keys) {
			continue
		}
		effective, err := replica.EffectiveConfig(a.settings(), keys)
		if err != nil {
			return err
		}
		a.replicas.ConfigureValidated(t, keys, effective)
	}
	return nil
}
