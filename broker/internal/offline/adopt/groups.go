package adopt

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/server/features"
	"gregor/internal/config"
	"gregor/internal/limits/quota"
	"gregor/internal/meta"
	"gregor/internal/meta/kraft"
	"gregor/log/batch"
	"gregor/log/logdir"
)

// Groups and their share state are records in internal topics, which both brokers read. This file moves what is in the
// metadata instead: the settings of groups, and the feature levels that turn their protocols on.

// groupsImportedPath exists in a tree that began with the group settings of Kafka's metadata. Only then does an export
// know that a setting which the tree lacks has been removed: early releases imported none.
const groupsImportedPath = "/gregor/groups_imported"

func groupSettingsPath() string { return path.Dir(controller.Groups.ConfigPath("any")) }

func groupFeatures() []string {
	return []string{features.GroupVersion, features.ShareVersion, features.StreamsVersion}
}

// planGroups takes over the settings of groups, and the feature levels that were kept below Kafka's defaults. A level
// that is low only because that Kafka had no higher one is not a choice, and is left to this broker.
func (in *inspection) planGroups() error {
	if in.image == nil {
		return nil
	}
	p := in.plan
	p.groupLevels = map[string]string{}
	for _, name := range groupFeatures() {
		if level := in.image.Features[name]; level < kraft.DefaultLevels(p.MetadataVersion)[name] {
			p.groupLevels[name] = strconv.Itoa(int(level))
			p.Notes = append(p.Notes, fmt.Sprintf("feature %s stays at %d; kafka-features.sh upgrade raises it", name, level))
		}
	}
	byName := func(a, b kraft.Resource) int { return strings.Compare(a.Name, b.Name) }
	for _, of := range slices.SortedFunc(maps.Keys(in.image.Configs), byName) {
		if of.Type != kraft.GroupResource {
			continue
		}
		keys := maps.Clone(in.image.Configs[of])
		for _, key := range sortedKeys(keys) {
			if !config.IsGroupKey(key) {
				p.Lost = append(p.Lost, fmt.Sprintf("group %q: setting %s is not known", of.Name, key))
				delete(keys, key)
			}
		}
		if len(keys) > 0 {
			p.groupSettings = append(p.groupSettings, controller.Entity{Path: controller.Groups.ConfigPath(of.Name), Keys: keys})
		}
	}
	return nil
}

// groupNodes creates the nodes of planGroups. It follows securityNodes, which creates /gregor.
func (p *Plan) groupNodes() []meta.Op {
	if !p.KRaft {
		return nil
	}
	ops := []meta.Op{meta.CreateOp(groupsImportedPath, nil, meta.Persistent)}
	if len(p.groupLevels) > 0 {
		ops = append(ops, meta.CreateOp(features.Path, meta.EncodeConfig(p.groupLevels), meta.Persistent))
	}
	ops = append(ops, meta.CreateOp(groupSettingsPath(), nil, meta.Persistent))
	for _, e := range p.groupSettings {
		ops = append(ops, meta.CreateOp(e.Path, meta.EncodeConfig(e.Keys), meta.Persistent))
	}
	return ops
}

// shareReplay finds the leader epochs in __share_group_state. Without Kafka's metadata, those of the partitions are
// taken from their logs and may be lower, and the share coordinator would then fence their leader.
type shareReplay struct {
	plan   *Plan
	epochs map[sharestate.Key]int32 // without the group
}

func (r *shareReplay) record(_ *batch.Header, rec *batch.Record) {
	if e, err := sharestate.Decode(sharestate.Record{Key: rec.Key, Value: rec.Value}); err == nil {
		key := sharestate.Key{TopicID: e.Key.TopicID, Partition: e.Key.Partition}
		r.epochs[key] = max(r.epochs[key], e.LeaderEpoch())
	}
}

func (r *shareReplay) raiseEpochs() {
	for _, t := range r.plan.Topics {
		for n := range t.Partitions {
			if epoch, found := r.epochs[sharestate.Key{TopicID: t.ID, Partition: int32(n)}]; found {
				t.Partitions[n].LeaderEpoch = max(t.Partitions[n].LeaderEpoch, epoch)
			}
		}
	}
}

// wantGroups fills w with the settings of groups, and with the feature levels that have been set.
func (l *Leave) wantGroups(ctx context.Context, w *kraft.Wanted) error {
	parent := groupSettingsPath()
	nodes, err := l.Tree.Children(ctx, parent)
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return fmt.Errorf("reading the settings of groups: %w", err)
	}
	w.GroupConfigs = map[string]map[string]string{}
	for _, node := range nodes {
		id, err := quota.Desanitize(node)
		if err != nil {
			return fmt.Errorf("metadata node %s/%s: %w", parent, node, err)
		}
		if w.GroupConfigs[id], err = settingsAt(ctx, l.Tree, parent+"/"+node); err != nil {
			return err
		}
	}
	if _, _, err = l.Tree.Get(ctx, groupsImportedPath); err == nil {
		w.RemoveGroupKey = config.IsGroupKey
	} else if !errors.Is(err, meta.ErrNoNode) {
		return err
	}
	stored, err := settingsAt(ctx, l.Tree, features.Path)
	if err != nil {
		return err
	}
	w.Levels = map[string]int16{}
	for _, name := range groupFeatures() {
		if text, set := stored[name]; set {
			level, err := strconv.ParseUint(text, 10, 15)
			if err != nil {
				return fmt.Errorf("metadata node %s: %s is %q, not a level", features.Path, name, text)
			}
			w.Levels[name] = int16(level)
		}
	}
	return nil
}

// noteNewerGroups warns if __consumer_offsets has records of groups that a Kafka with these features does not serve.
// levels is nil for a Kafka with ZooKeeper.
func (l *Leave) noteNewerGroups(ctx context.Context, surveys []*logdir.Survey, levels map[string]int16, left *Left) {
	if levels[features.ShareVersion] > 0 && levels[features.StreamsVersion] > 0 {
		return
	}
	in, found := &inspection{Options: Options{FS: l.FS}, ctx: ctx, plan: new(Plan)}, newOffsetsReplay(new(Groups))
	for _, s := range surveys {
		for _, p := range s.Partitions {
			if p.Topic != replica.OffsetsTopic {
				continue
			}
			if err := in.replay(&Partition{Path: p.Path}, found.record); err != nil {
				left.Changed = append(left.Changed, fmt.Sprintf("the kinds of groups in %s are not known: %v", p.Path, err))
			}
		}
	}
	if found.sawConsumer && levels[features.GroupVersion] == 0 {
		left.Changed = append(left.Changed, "consumer groups have used group.protocol=consumer, which needs Kafka 4.0: "+
			"switch their clients to group.protocol=classic; their committed offsets stay")
	}
	if found.sawShare && levels[features.ShareVersion] == 0 {
		left.Changed = append(left.Changed, "share groups have been used, which need Kafka 4.2: "+
			"their progress stays in "+replica.ShareStateTopic+", but is not served")
	}
	if found.sawStreams && levels[features.StreamsVersion] == 0 {
		left.Changed = append(left.Changed, "streams groups have been used, which need Kafka 4.2 with streams.version=1: "+
			"switch their applications to group.protocol=classic; their committed offsets stay")
	}
	if levels == nil && (found.sawConsumer || found.sawShare || found.sawStreams) {
		left.Changed = append(left.Changed, "use Kafka 3.4.1 or later: an older one does not load a partition of "+
			replica.OffsetsTopic+" with records of such groups, and so loses the committed offsets of all groups in it")
	}
}
