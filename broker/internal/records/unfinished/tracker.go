package unfinished

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/coordinator/groupcoord/groupconfig"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/storage/maintenance"
	"gregor/internal/config"
)

// refreshInterval keeps the offsets recent for tiered storage and the disk watermarks, which act between retention
// checks.
const refreshInterval = 10 * time.Second

// TrackerConfig is what a Tracker needs.
type TrackerConfig struct {
	Catalog     *replica.Catalog
	Groups      *groupcoord.Coordinator
	GroupConfig *groupconfig.Source
	// Peers reaches the leaders of partitions.
	Peers cluster.Client
	// Relay is for the Tracker's own questions.
	Relay  *relay.Registry
	Losses *Counters
	// SkipDeleted moves a share group up to the log start of a partition, and adds what it had not finished to Losses.
	SkipDeleted func(group string, p *replica.Partition)
	Logger      *slog.Logger
}

// Tracker follows the offsets of groups in the partitions that this broker leads. It implements maintenance.Groups.
type Tracker struct {
	config     TrackerConfig
	refreshing chan struct{} // a semaphore, so that an older answer never replaces a newer one
	cancel     context.CancelFunc
	running    sync.WaitGroup

	mu         sync.Mutex
	partitions map[*replica.Partition]*tracked
	dropped    map[string]map[string]int64 // by group and droppedKey
}

// tracked is what is known about a partition in one leader epoch.
type tracked struct {
	epoch  int32
	start  int64 // of the log, at the last refresh
	groups map[string]progress
}

type progress struct {
	maintenance.Hold
	checkedBelow int64 // the group's losses below this offset are counted
}

// NewTracker returns a Tracker for which every group holds everything until the first refresh.
func NewTracker(c TrackerConfig) *Tracker {
	t := &Tracker{config: c, refreshing: make(chan struct{}, 1), partitions: map[*replica.Partition]*tracked{}}
	t.dropped = map[string]map[string]int64{}
	relay.AnswerLocally(c.Relay, offsetsQuestion,
		func(ctx context.Context, _ api.Request, groups []string) (map[string]*groupOffsets, error) {
			return t.answer(ctx, groups)
		})
	return t
}

// Start refreshes at intervals.
func (t *Tracker) Start(supervisor *jobs.Supervisor) {
	job := supervisor.Job(jobs.Spec{
		Symptom: "the offsets of queues and of gregor.retention.groups cannot be read, so retention keeps their records",
		Fix:     jobs.FixPartitions,
		Command: jobs.ListBrokers(),
		Quiet:   jobs.ClusterGrace,
	})
	ctx, cancel := context.WithCancel(context.Background())
	t.cancel = cancel
	t.running.Go(func() { job.Run(ctx, jobs.Every(refreshInterval), t.refresh) })
}

// Stop ends what Start has begun, and waits for it.
func (t *Tracker) Stop() {
	t.cancel()
	t.running.Wait()
}

// Hold implements maintenance.Groups. On a follower a group holds everything, so only the leader's log start deletes.
func (t *Tracker) Hold(p *replica.Partition, group string) maintenance.Hold {
	t.mu.Lock()
	defer t.mu.Unlock()
	if known := t.partitions[p]; known.isCurrent(p) {
		if g, ok := known.groups[group]; ok {
			return g.Hold
		}
	}
	return maintenance.Hold{Group: group}
}

func (k *tracked) isCurrent(p *replica.Partition) bool {
	l := p.Leadership()
	return k != nil && l.IsLeader && l.Epoch == k.epoch && !p.Topic.Deleted() && p.Topic.Partition(p.Index) == p
}

// needsTracking leaves mirrors out, because their groups run at the source.
func needsTracking(conf *config.Topic) bool {
	return conf.Mirror == "" && (conf.AcceptsDeadLetters || len(conf.RetentionGroups) > 0)
}

func leads(p *replica.Partition) bool { return p != nil && p.Log != nil && p.Leadership().IsLeader }

// Watch makes the next refresh count the unfinished records that are deleted from p after this call.
func (t *Tracker) Watch(p *replica.Partition) {
	if !leads(p) || !needsTracking(p.Topic.Config()) {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.partitions[p].isCurrent(p) {
		t.partitions[p] = &tracked{epoch: p.LeaderEpoch(), start: p.Log.StartOffset()}
	}
}

// Refresh implements maintenance.Groups. It also counts the unfinished records that have been deleted.
func (t *Tracker) Refresh(ctx context.Context) {
	_ = t.refresh(ctx) // the job of Start reports a failure that lasts
}

func (t *Tracker) refresh(ctx context.Context) error {
	select {
	case t.refreshing <- struct{}{}:
		defer func() { <-t.refreshing }()
	case <-ctx.Done():
		return ctx.Err()
	}
	named := t.watchAll()
	offsets, err := t.askWithQueues(ctx, named)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	t.updateAll(offsets)
	for group, g := range offsets {
		if g.Share {
			t.skipDeleted(group, g)
		}
	}
	if i := slices.IndexFunc(named, func(group string) bool { return offsets[group] == nil }); i >= 0 && err == nil {
		return fmt.Errorf("the coordinator of group %q has not answered", named[i])
	}
	return err
}

// watchAll watches the partitions that need it, and returns the groups that their topics name.
func (t *Tracker) watchAll() (groups []string) {
	for _, topic := range t.config.Catalog.Unsorted() {
		if conf := topic.Config(); needsTracking(conf) && slices.ContainsFunc(topic.Partitions(), leads) {
			groups = append(groups, conf.RetentionGroups...)
			for _, p := range topic.Partitions() {
				t.Watch(p)
			}
		}
	}
	return groups
}

func (t *Tracker) updateAll(offsets map[string]*groupOffsets) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.partitions, func(p *replica.Partition, known *tracked) bool {
		return !known.isCurrent(p) || !needsTracking(p.Topic.Config())
	})
	for p, known := range t.partitions {
		t.update(p, known, offsets)
	}
}

func (t *Tracker) update(p *replica.Partition, known *tracked, offsets map[string]*groupOffsets) {
	start, named := p.Log.StartOffset(), p.Topic.Config().RetentionGroups
	skips := p.Log.Skips()
	if len(named) == 0 {
		t.config.Losses.Add("", p, DeadLetterDeleted, known.start, skips.Count(known.start, start))
	}
	groups := make(map[string]progress, len(named))
	for _, group := range named {
		g, ok := known.groups[group]
		if !ok {
			g.Group, g.checkedBelow = group, known.start
		}
		// What the group had finished is no loss, even if its offset has since expired or been reset.
		g.checkedBelow = max(g.checkedBelow, min(g.From, start))
		g.From, g.Basis = offsets[group].find(p)
		switch {
		case g.Basis == maintenance.OffsetUnknown: // a later refresh counts
		case g.Basis == maintenance.OffsetKnown && offsets[group].Share: // skipDeleted counts
			g.checkedBelow = start
		default:
			first := max(g.From, g.checkedBelow)
			if g.Basis == maintenance.OffsetMissing {
				first = max(first, offsets[group].countedBelow(p))
			}
			t.config.Losses.Add(group, p, Deleted, first, skips.Count(first, start))
			g.checkedBelow = start
		}
		groups[group] = g
	}
	known.start, known.groups = start, groups
}

// skipDeleted has a share group's losses counted without waiting for a worker. Only the share partition knows which of
// the records after its start offset were finished.
func (t *Tracker) skipDeleted(group string, g *groupOffsets) {
	for name, listed := range g.Topics {
		topic := t.config.Catalog.ByName(name)
		if topic == nil {
			continue
		}
		for index := range listed.Offsets {
			p := topic.Partition(index)
			if !leads(p) {
				continue
			}
			if offset, basis := g.find(p); basis == maintenance.OffsetKnown && offset < p.Log.StartOffset() {
				t.config.SkipDeleted(group, p)
			}
		}
	}
}
