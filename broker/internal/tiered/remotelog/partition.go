package remotelog

import (
	"context"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/storage/maintenance"
	"gregor/broker/internal/tiered/leader"
	"gregor/broker/internal/tiered/metastore"
	"gregor/broker/internal/tiered/plan"
	"gregor/broker/internal/tiered/segments"
	"gregor/internal/config"
	"gregor/log"
)

// partition is a tiered replica for as long as its role stays the same. It implements leader.Log.
type partition struct {
	service *Service
	id      segments.Partition
	replica *replica.Partition // nil for a deleted topic
	role    role
	since   time.Time
	journal *metastore.Journal
	session *leader.Session // nil if the replica only reads
	jobs    [steps]*jobs.Job
	ended   atomic.Bool
	wanted  atomic.Bool // a reader has missed a segment
	// afterPurge says that an earlier role of the replica has purged.
	afterPurge bool

	confirmed   atomic.Pointer[confirmation]
	unconfirmed atomic.Bool // local retention has asked for more

	mu         sync.Mutex
	work       leader.Work
	errs       [steps]error
	reviewed   outline
	reviewedAt time.Time
	run        maintenance.RemoteLimits
}

type role struct {
	epoch                  int32
	leads, enabled, purges bool
}

func roleOf(p *replica.Partition) role {
	l, conf := p.Leadership(), p.Topic.Config()
	enabled := conf.RemoteStorageEnable
	return role{l.Epoch, l.IsLeader, enabled, !enabled && conf.RemoteDeleteOnDisable}
}

// takeChanges reports whether one of the topics that have changed has partitions to track, or had them.
func (s *Service) takeChanges() (concerned bool) {
	for key := range s.changed.Range {
		s.changed.Delete(key)
		t := key.(*replica.Topic)
		concerned = concerned || s.trackedTopics[t.Name] || slices.ContainsFunc(t.Partitions(), needsTracking)
	}
	return concerned
}

func needsTracking(r *replica.Partition) bool {
	conf := r.Topic.Config()
	return r.Log != nil &&
		(conf.RemoteStorageEnable || conf.RemoteDeleteOnDisable || hasRemoteOnly(r))
}

// track brings the partitions in line with the catalog. A topic that is merely not tiered keeps what it has in the
// store, because its configuration may be wrong or not read yet.
func (s *Service) track() {
	before, now := *s.partitions.Load(), map[*replica.Partition]*partition{}
	for _, t := range s.config.Catalog.Unsorted() {
		for _, r := range t.Partitions() {
			if p := before[r]; p != nil && p.Err() == nil {
				now[r] = p
			} else if needsTracking(r) {
				now[r] = s.newPartition(r, p)
			}
		}
	}
	for r, p := range before {
		if now[r] != p {
			p.ended.Store(true)
		}
	}
	s.trackedTopics = map[string]bool{}
	for r := range now {
		s.trackedTopics[r.Topic.Name] = true
	}
	s.partitions.Store(&now)
	s.polls.Check()
}

func hasRemoteOnly(r *replica.Partition) bool {
	return r.Log.LocalStart() > r.Log.StartOffset()
}

// newPartition keeps the journal of the replica's previous role, if any, so that reads go on through an election.
func (s *Service) newPartition(r *replica.Partition, previous *partition) *partition {
	p := &partition{service: s, replica: r, role: roleOf(r), since: time.Now()}
	p.id = segments.Partition{Topic: r.Topic.Name, TopicID: r.Topic.ID, Index: r.Index}
	if p.journal = s.metadata.Open(p.id); previous != nil {
		p.journal, p.afterPurge = previous.journal, previous.role.purges || previous.afterPurge
	}
	if p.role.leads && (p.role.enabled || p.role.purges) {
		p.session = leader.New(&s.shared, p.journal, p, p.role.epoch)
	}
	for step := range steps {
		p.jobs[step] = s.newJob(step, p)
	}
	return p
}

// Err implements leader.Log.
func (p *partition) Err() error {
	if p.ended.Load() || p.replica.Topic.Deleted() || roleOf(p.replica) != p.role {
		return leader.ErrEnded
	}
	return nil
}

func (p *partition) lineage() segments.Lineage {
	return segments.Lineage{End: p.replica.Log.EndOffset(), Epochs: p.replica.Log.Epochs()}
}

// Export implements leader.Log.
func (p *partition) Export(from int64) (leader.Export, error) {
	x, err := p.replica.Log.Export(from)
	if err != nil {
		return nil, err
	}
	return x, nil
}

// HasBatch implements leader.Log.
func (p *partition) HasBatch(offset int64, crc uint32) (bool, error) {
	return p.replica.Log.HasBatch(offset, crc)
}

// Local implements leader.Log.
func (p *partition) Local(ctx context.Context) (plan.Local, error) {
	c, stored := &p.service.config, p.replica.Log
	forecast, err := stored.Forecast(ctx, log.Forever())
	p.mu.Lock()
	limits := c.Maintenance.RemoteLimits(p.replica, c.Earliest(), &p.run)
	p.mu.Unlock()
	conf := p.replica.Topic.Config()
	l := plan.Local{
		Segments: forecast.Segments, Stable: stored.LastStable(), Lineage: p.lineage(), Losses: stored.Losses(),
		Start: stored.StartOffset(), LocalStart: stored.LocalStart(), Now: c.Now().UnixMilli(),
		Copy:  p.role.enabled && !c.ReadOnly && !conf.RemoteCopyDisable,
		LagMs: conf.RemoteCopyLagMs, LagBytes: conf.RemoteCopyLagBytes,
		Purge: p.role.purges, Retention: plan.Forever(),
	}
	if limits.Apply {
		l.Retention = plan.Retention{Ms: limits.Ms, Bytes: limits.Bytes, AsOf: limits.AsOf.UnixMilli(),
			Scheduled: limits.Schedule != "", KeepFrom: &limits.KeepFrom}
	}
	return l, err
}

// MoveStart implements leader.Log. The checkpoint only spares consumers from seeing expired records after a crash, and
// may fail on a full disk. What protects them is the log start in the metadata, which precedes every deletion.
func (p *partition) MoveStart(offset int64) error {
	if p.role.enabled { // a purge is deliberate
		// The partitions whose segments expire within a second count as one check.
		expiry := maintenance.Expiry{Partition: p.replica, Began: time.Now().Add(-time.Second), Below: offset}
		done := p.service.config.Maintenance.Announce(context.Background(), expiry)
		defer done()
		if err := p.Err(); err != nil { // the leader may have changed meanwhile
			return err
		}
	}
	if err := p.replica.Log.MoveStart(offset); err != nil {
		return err
	}
	p.replica.Log.WakeAll() // fetch sessions pass the new start on
	p.service.startsMoved.Store(true)
	return nil
}

// finishPurge moves the log start past records that an earlier leader has purged. That leader may have had them locally.
func (p *partition) finishPurge() {
	if purged(p.journal.Known().Set) && p.role.leads && !p.role.enabled && p.Err() == nil && hasRemoteOnly(p.replica) {
		_ = p.MoveStart(p.replica.Log.LocalStart()) // the next poll tries again
	}
}

// purged needs the claim of a leader that purged, because metadata that has lost its records lists no segments either.
func purged(set *segments.Set) bool {
	return set != nil && set.Purging && len(set.Finished) == 0 &&
		!slices.ContainsFunc(set.Unfinished, func(s segments.Segment) bool { return s.State == segments.CopyStarted })
}

// missingWhileOff names the offsets that are in neither tier, for a leader that has no session to find them.
func (p *partition) missingWhileOff(known segments.Known) error {
	if !p.role.leads || p.session != nil || known.Set == nil || known.At.Before(p.since) || purged(known.Set) {
		return nil
	}
	local := plan.Local{LocalStart: p.replica.Log.LocalStart(), Start: p.replica.Log.StartOffset(), Lineage: p.lineage()}
	gaps := plan.State{Local: local, Remote: known.Set}.Gaps()
	return leader.GapError(gaps, "to have the store searched for them, set remote.storage.enable=true")
}

// outline changes whenever a review could find something new, other than by the passing of time.
type outline struct {
	version, start, closed, stable int64
	unfinished                     int64
	conf                           *config.Topic
}

func (p *partition) outline() outline {
	stored := p.replica.Log
	o := outline{start: stored.StartOffset(), closed: stored.SegmentAt(math.MaxInt64).Base()}
	o.stable, o.conf = min(o.closed, stored.LastStable()), p.replica.Topic.Config()
	o.unfinished = min(o.closed, p.service.config.Maintenance.FirstUnfinished(p.replica))
	if set := p.journal.Known().Set; set != nil {
		o.version = set.Version
	}
	return o
}
