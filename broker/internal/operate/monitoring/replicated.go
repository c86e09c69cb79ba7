package monitoring

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/diskwatch"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/meta"
	"gregor/internal/problem"
	"gregor/internal/protocol"
	"gregor/log/logdir"
)

// confirmTimeout bounds the reading of the stored partition states.
const confirmTimeout = 20 * time.Second

// syncTimeout bounds the round trip before that reading, so that a probe gets an answer while ZooKeeper is down.
const syncTimeout = 2 * time.Second

// Replicas decides whether the replicas of a broker in a cluster are in sync, so that the next broker may stop.
type Replicas struct {
	self     int32
	catalog  *replica.Catalog
	tree     metatree.Tree
	metadata *controller.Controller

	// informed is set once the catalog is known to be as new as the metadata was after this broker's registration.
	// Before that, it may still show an emptied replica in the ISR, or lack a topic.
	informed   atomic.Bool
	confirming sync.Mutex
	// lost has the logdir.TopicPartition of each replica that had no log at the start, until it is seen in sync.
	lost sync.Map
	// incomplete is the same for the replicas whose logs lacked offsets at the start, as they do after a salvage.
	incomplete sync.Map
	questions  *relay.Registry
}

// NewReplicas returns nil for a single broker. It must be called before the broker joins its cluster, which creates
// the missing logs.
func NewReplicas(
	replicas *replica.Manager, dirs *logdir.Set, tree meta.Tree, metadata *controller.Controller, questions *relay.Registry,
) *Replicas {
	session, inCluster := tree.(metatree.Tree)
	if !inCluster {
		return nil
	}
	r := &Replicas{self: replicas.NodeID(), catalog: replicas.Catalog(), tree: session, metadata: metadata, questions: questions}
	for _, p := range dirs.Incomplete() {
		r.incomplete.Store(p.ID(), nil)
	}
	for _, t := range r.catalog.Unsorted() {
		for _, p := range t.Partitions() {
			if p.Log == nil && slices.Contains(p.Leadership().Replicas, r.self) {
				r.lost.Store(p.ID(), nil)
			}
		}
	}
	return r
}

// A standing is what one replica means for the check. The first that any replica has is reported.
type standing int

const (
	offline standing = iota
	lostWithoutLeader
	behind
	onSlowDisk
	// The following pass.
	withoutLeader
	leaderDamaged
	beingAdded
	settled
)

// standingOf judges the local replica of a partition. Two kinds of replicas pass though they are not in sync, because
// they could fail the check on all brokers for a long time. One that a reassignment adds is not a copy that the
// partition relies on yet. One without a leader cannot catch up; but if it has lost its log, a rollout that went on
// could empty the remaining copies too.
func standingOf(self int32, l *replica.Leadership, failed, lost bool) standing {
	switch inSync := slices.Contains(l.ISR, self); {
	case l.Deleting || !l.Replicated() || !slices.Contains(l.Replicas, self):
		return settled
	case !inSync && slices.Contains(l.Adding, self):
		return beingAdded
	case failed:
		return offline
	case inSync:
		return settled
	case l.Leader != replica.NoLeader:
		return behind
	case lost:
		return lostWithoutLeader
	}
	return withoutLeader
}

func (s standing) describe(first logdir.TopicPartition, n int, named bool) string {
	which := fmt.Sprintf("(partitions: %d)", n)
	if named {
		which = fmt.Sprintf("(partitions: %d, first: %s)", n, first)
	}
	switch s {
	case offline:
		return "replicas are offline " + which + "; this broker's log has the cause, and gregor repair any choices"
	case lostWithoutLeader:
		return "replicas had no log at the start, and have no leader to copy from " + which +
			"; start the brokers that have their records, and replace no further disk"
	case behind:
		return "replicas are catching up " + which
	case onSlowDisk:
		return "replicas stay out of sync while this broker's slow disk is set aside " + which +
			"; repair or replace that disk before you stop any other broker"
	case leaderDamaged:
		return "replicas cannot catch up, because their leader is damaged too " + which +
			"; choose salvage for it in gregor repair, and restart the other brokers"
	case withoutLeader:
		return "replicas are not in sync, and have no leader to copy from " + which + "; see gregor cluster status"
	}
	return "a reassignment is adding replicas " + which
}

// check returns why the replicas are not in sync, or else warnings of those that pass without being in sync.
func (r *Replicas) check(ctx context.Context, sources *Sources, named bool) (reason string, warnings []string) {
	if r == nil {
		return "", nil
	}
	if sources.Quorum != nil {
		switch status := sources.Quorum(); {
		case status.Leader < 0:
			return "the quorum has no leader, so this node cannot tell whether its replicas are in sync", nil
		case status.AwaitsVote(r.self):
			return "waiting to become a voter of the quorum", nil
		}
	}
	if reason := r.confirm(ctx); reason != "" {
		return reason, nil
	}
	var count [settled]int
	var first [settled]logdir.TopicPartition
	damage := map[int32][]protocol.RepairItem{}
	diskIsSlow := sources.Storage().Cause == diskwatch.Lagging
	for _, t := range r.catalog.All() {
		for _, p := range t.Partitions() {
			_, lost := r.lost.Load(p.ID())
			failed := p.Err != nil || p.Log != nil && p.Log.Err() != nil
			_, incomplete := r.incomplete.Load(p.ID())
			s := standingOf(r.self, p.Leadership(), failed, lost)
			if s == behind && incomplete && r.leaderIsDamaged(ctx, p, damage) {
				s = leaderDamaged // only the restart of the leader cuts its damage out
			}
			if s == behind && diskIsSlow {
				s = onSlowDisk
			}
			if s != settled {
				if count[s]++; count[s] == 1 {
					first[s] = p.ID()
				}
			} else if lost || incomplete {
				r.lost.Delete(p.ID())
				r.incomplete.Delete(p.ID())
			}
		}
	}
	for s := range settled {
		switch {
		case count[s] == 0:
		case s < withoutLeader:
			return s.describe(first[s], count[s], named), nil
		default:
			warnings = append(warnings, s.describe(first[s], count[s], named))
		}
	}
	return "", warnings
}

// leaderIsDamaged reports whether the leader of p has damage that no replica could repair. It keeps each broker's answer
// in damage.
func (r *Replicas) leaderIsDamaged(ctx context.Context, p *replica.Partition, damage map[int32][]protocol.RepairItem) bool {
	leader := p.Leadership().Leader
	if _, asked := damage[leader]; !asked {
		ctx, cancel := context.WithTimeout(ctx, syncTimeout)
		defer cancel()
		filter := protocol.RepairFilter{Kind: problem.DamagedSegment.Name}
		list, _ := relay.Ask(ctx, r.questions.Unrestricted(), leader, protocol.ListRepairs, filter) // no answer, no excuse
		damage[leader] = list.Items
	}
	return slices.ContainsFunc(damage[leader], func(item protocol.RepairItem) bool {
		return item.Topic == p.Topic.Name && item.Partition != nil && *item.Partition == p.Index
	})
}

// confirm returns "" once the controller has told this broker of all its replicas. Until then, each call reads the
// metadata. The reading outlasts its request, so that a probe with a short timeout passes at its next attempt.
func (r *Replicas) confirm(ctx context.Context) (reason string) {
	if r.informed.Load() {
		return ""
	}
	if !r.confirming.TryLock() {
		return "reading which replicas this broker should have"
	}
	defer r.confirming.Unlock()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), confirmTimeout)
	defer cancel()
	stored, err := r.readTopics(ctx)
	if err != nil {
		return "cannot read which replicas this broker should have: " + err.Error()
	}
	for i := range stored {
		if n := r.firstOutdated(&stored[i]); n >= 0 {
			return fmt.Sprintf("waiting for the controller to send the state of %s-%d", stored[i].Name, n)
		}
	}
	r.informed.Store(true)
	return ""
}

func (r *Replicas) readTopics(ctx context.Context) ([]controller.Topic, error) {
	syncing, cancel := context.WithTimeout(ctx, syncTimeout)
	defer cancel()
	if err := r.tree.Sync(syncing); err != nil {
		return nil, err
	}
	names, err := r.tree.Children(ctx, meta.TopicsPath)
	if err != nil {
		return nil, err
	}
	return r.metadata.LoadTopics(ctx, names...)
}

// firstOutdated returns a partition with a replica on this broker of which the catalog has an older state, or -1.
// Partition epochs cannot be compared, because followers are not told of every write of the state.
func (r *Replicas) firstOutdated(stored *controller.Topic) int {
	known := r.catalog.ByName(stored.Name)
	for n, state := range stored.Partitions {
		if stored.Deleting || state.LeaderEpoch < 0 || len(state.Replicas) < 2 || !slices.Contains(state.Replicas, r.self) {
			continue
		}
		if known == nil || !replica.SameID(known.ID, stored.ID) {
			return n
		}
		p := known.Partition(int32(n))
		if p == nil || p.LeaderEpoch() < state.LeaderEpoch {
			return n
		}
		if slices.Contains(p.Leadership().ISR, r.self) && !slices.Contains(state.ISR, r.self) {
			return n // a leader shrinks the ISR without a new leader epoch
		}
	}
	return -1
}
