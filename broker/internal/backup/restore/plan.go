package restore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/backup/seed"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/quorum/recovery"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/security/protection"
	"gregor/broker/internal/tiered/layout"
	"gregor/internal/config/systemtopic"
	"gregor/internal/meta"
	"gregor/internal/protocol/mirrorapi"
	"gregor/internal/protocol/topickey"
)

// plan is a restore that has been worked out in memory.
type plan struct {
	*restorer
	protection protection.State // what the data was secured with
	made       time.Time
	backup     *backup.Backup // changed into the state of the new cluster, but for the assignments
	topics     []*topic       // sorted
	clusterID  string
	hadUsers   bool           // the backup has SCRAM users
	fellBack   bool           // a newer backup is damaged
	incomplete []string       // the partitions that lack objects
	whole      time.Time      // the newest moment that lacks none, if that is known
	behind     []string       // see backup.Moment
	newest     backup.Summary // which is not that of backup if the past is restored
	present    time.Time      // which then selects the newest

	leftovers []backup.Leftover

	cleanStop         bool            // nothing has happened after the moment
	keepsTransactions bool            // the transactional ids come back
	ongoing           map[int64]int16 // the epochs of the producers whose transactions stay open

	// For the report.
	notes           []string
	groups, rewound map[string]bool
	streams         map[string]bool // the groups that are known to be Kafka Streams applications
	skipping        []string        // the topics that continue at later offsets
	unknownEnds     []string        // those of them whose records the backup has never had
	newer           []string        // the topics that have got partitions after the moment
	expiring        []string        // the topics that have records beyond their retention
	subjects        int
}

type topic struct {
	name       string
	id         [16]byte
	config     map[string]string
	tiered     bool
	wasMirror  bool
	continuous bool // the continuous backup has its records
	partitions []*partition
}

type partition struct {
	seed.Plan
	replicas []int32 // in the old cluster
	epoch    int32
	old      backup.Tiered
	givenUp  []*layout.Manifest // the segments that the old cluster has kept only for past moments
	gaps     *seed.Gaps         // nil unless packs are lost
	exact    bool               // it has all records up to the moment of a continuous backup

	used    int64                     // the highest end that it is known to have had
	earlier int64                     // where an earlier restore has continued it
	next    int64                     // the offset of its first new record, or 0 if it continues at its end
	pending map[int64][]backup.Record // the offsets in ongoing transactions, by producer
}

func (p *plan) partitions() (all []*partition) {
	for _, t := range p.topics {
		all = append(all, t.partitions...)
	}
	return all
}

func (p *plan) notef(format string, args ...any) {
	p.notes = append(p.notes, fmt.Sprintf(format, args...))
}

// plan only reads the bucket.
func (r *restorer) plan(ctx context.Context) (*plan, error) {
	p := &plan{restorer: r, made: time.Now(), groups: map[string]bool{}, rewound: map[string]bool{}}
	p.streams = map[string]bool{}
	b, skipped, err := backup.LoadAt(ctx, r.store, r.At)
	if errors.Is(err, backup.ErrNone) {
		return nil, fmt.Errorf("%s has no backup; give the gregor.remote.url of the old cluster, which must have run "+
			"with gregor.remote.backup=true; if it was lost before its first backup, empty that prefix to start anew",
			r.Settings.RemoteStore)
	}
	if p.backup = b; err != nil {
		return nil, err
	}
	p.newest = b.Summary
	p.fellBack = skipped != nil
	for _, err := range skipped {
		p.notef("A newer backup is skipped: %v.", err)
	}
	for _, step := range []func() error{
		func() error { return p.findCleanStop(ctx) },
		p.checkAuthorizer, p.readTopics, p.readMoment, p.keepRetention,
		func() error { return p.inheritCounters(ctx) },
		func() error { return p.findSegments(ctx) },
		p.resumeTransactions,
		func() error { return p.replayState(ctx) },
		p.keepPast, p.rewriteTopics, p.passLostEnds, p.rewindGroups, p.skipIDs, p.mergeUsers, p.noteFormerID,
		p.keepProtection,
		func() error { return p.findExpiring(ctx) },
	} {
		if err := step(); err != nil {
			return nil, err
		}
	}
	return p, nil
}

func (p *plan) readTopics() error {
	nodes, err := p.backup.Tree.Topics()
	if err != nil {
		return err
	}
	p.keepsTransactions = p.hasTransactions(nodes[systemtopic.Transactions])
	kept := map[string]bool{systemtopic.Delivery: p.backup.Moment != nil, systemtopic.Transactions: p.keepsTransactions}
	for _, t := range systemtopic.All() {
		if t.Transient && !kept[t.Name] {
			delete(nodes, t.Name)
		}
	}
	p.addMetadataTopic(nodes)
	var mirrors []string
	for _, name := range slices.Sorted(maps.Keys(nodes)) {
		t, err := readTopic(p.backup.Tree, name, nodes[name])
		if err != nil {
			return fmt.Errorf("topic %q of the backup: %w", name, err)
		}
		if p.topics = append(p.topics, t); t.config[topickey.Mirror] != "" {
			link.Topic{State: mirrorapi.Promoted}.Store(t.config)
			t.wasMirror = true
			mirrors = append(mirrors, name)
		}
	}
	p.noteEnds(p.backup)
	if mirrors != nil {
		p.notef("Mirror links are not restored, so these become ordinary topics: %s.", listed(mirrors))
	}
	return nil
}

func readTopic(tree backup.Tree, name string, node meta.TopicNode) (t *topic, err error) {
	if err := controller.CheckName(name); err != nil {
		return nil, err
	}
	t = &topic{name: name, id: node.ID}
	if t.config, err = tree.Config(meta.TopicConfigPath(name)); err != nil {
		return nil, err
	}
	t.tiered = strings.EqualFold(strings.TrimSpace(t.config["remote.storage.enable"]), "true")
	for n := range int32(len(node.Replicas)) {
		var state meta.PartitionState
		if data := tree[meta.PartitionStatePath(name, n)]; len(data) > 0 {
			if state, err = meta.DecodePartitionState(data); err != nil {
				return nil, err
			}
		}
		t.partitions = append(t.partitions, &partition{
			Plan:     seed.Plan{Partition: backup.Partition{Topic: name, TopicID: controller.FormatID(t.id), Index: n}},
			replicas: slices.DeleteFunc(node.Replicas[n], func(id int32) bool { return slices.Contains(node.Removing[n], id) }),
			epoch:    state.LeaderEpoch,
		})
	}
	return t, nil
}

// topic returns nil if there is no such topic.
func (p *plan) topic(name string) *topic {
	i, ok := slices.BinarySearchFunc(p.topics, name, func(t *topic, name string) int { return strings.Compare(t.name, name) })
	if !ok {
		return nil
	}
	return p.topics[i]
}

// partition returns nil if there is no such partition, or t is nil.
func (t *topic) partition(n int32) *partition {
	if t == nil || n < 0 || int(n) >= len(t.partitions) {
		return nil
	}
	return t.partitions[n]
}

// rewriteTopics replaces the topics in the backup's tree with those of the plan, under new leader epochs.
func (p *plan) rewriteTopics() (err error) {
	tree := p.backup.Tree
	for _, root := range []string{meta.TopicsPath, meta.TopicConfigsPath, meta.DeleteTopicsPath} {
		maps.DeleteFunc(tree, func(path string, _ []byte) bool { return strings.HasPrefix(path, root+"/") })
	}
	for _, t := range p.topics {
		node := meta.TopicNode{ID: t.id, Replicas: meta.Replicas{}}
		for _, part := range t.partitions {
			if part.epoch, err = recovery.RaiseEpoch(part.epoch); err != nil {
				return fmt.Errorf("partition %s: %w", part.Partition, err)
			}
			state := meta.PartitionState{Leader: replica.NoLeader, LeaderEpoch: part.epoch, ISR: []int32{p.nodes.self}}
			node.Replicas[part.Index], tree[meta.PartitionStatePath(t.name, part.Index)] = part.replicas, state.Encode()
		}
		t.storeForks()
		tree[meta.TopicPath(t.name)], tree[meta.TopicConfigPath(t.name)] = node.Encode(), meta.EncodeConfig(t.config)
	}
	return nil
}

// addMetadataTopic adds __remote_log_metadata to a backup that is older than the first copy.
func (p *plan) addMetadataTopic(nodes map[string]meta.TopicNode) {
	t := systemtopic.Named(systemtopic.RemoteMetadata)
	if _, exists := nodes[t.Name]; exists {
		return
	}
	size := t.Layout(p.Settings)
	node := meta.TopicNode{ID: controller.NewID(), Replicas: meta.Replicas{}}
	for n := range size.Partitions {
		node.Replicas[n] = p.nodes.spread(int(size.Replication), int(n))
	}
	nodes[t.Name] = node
	p.backup.Tree[meta.TopicConfigPath(t.Name)] = meta.EncodeConfig(t.KeysFor(p.Settings))
}
