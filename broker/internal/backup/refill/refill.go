package refill

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/backup/extents"
	"gregor/broker/internal/backup/seed"
	"gregor/broker/internal/replication/lostend"
	"gregor/broker/internal/tiered/layout"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/log"
	"gregor/log/diskroom"
	"gregor/log/logdir"
	"gregor/log/skipped"
)

const (
	// parallel is how many logs are filled at once. Each has a dozen requests in flight.
	parallel = 4
	// copyBytes is how much of a local log is copied at a time.
	copyBytes = 1 << 20
)

// Refiller fills the logs of one broker. It only reads the store.
type Refiller struct {
	Store    objectstore.Store
	Tree     meta.Tree
	Dirs     *logdir.Set
	Settings func() *config.Server
	Logger   *slog.Logger
	LastRun  *lostend.LastRun
	BootID   lostend.BootID

	// Backups tells the scope and is told of damage, once it is set.
	Backups atomic.Pointer[backup.Service]

	mu      sync.Mutex
	elected []*elected
}

// target is a log that nothing else writes to meanwhile.
type target struct {
	logdir.Spec
	log      *log.Log
	follower *log.Follower
}

// source is the newest backup, and the store through which to read its records.
type source struct {
	*backup.Backup
	store objectstore.Store
}

// open returns a source without partitions if this cluster has no backup.
func (r *Refiller) open(ctx context.Context, store objectstore.Store) (source, error) {
	b, skipped, err := backup.Load(ctx, store)
	if !errors.Is(err, backup.ErrNone) {
		r.Backups.Load().ReportDamage(ctx, append(skipped, err)...)
	}
	if errors.Is(err, backup.ErrNone) && backup.WasMade(ctx, r.Tree) {
		return source{}, errors.New("the store lacks this cluster's backup; check its mount and gregor.remote.url")
	}
	if errors.Is(err, backup.ErrNone) || err == nil && b.ClusterID != r.Dirs.ClusterID() {
		return source{new(backup.Backup), store}, nil
	}
	return source{b, store}, err
}

// patient returns a store that waits out failures. It ends ctx when giveUp, which is told how long they last, says so.
func (r *Refiller) patient(
	ctx context.Context, giveUp func(time.Duration) bool,
) (context.Context, objectstore.Store, func()) {
	const recovered = 45 * time.Second // Retrying reports an outage more often than that
	ctx, cancel := context.WithCancel(ctx)
	var since, last time.Time
	return ctx, objectstore.Retrying(r.Store, func(cause error) {
		if time.Since(last) > recovered {
			since = time.Now()
		}
		last = time.Now()
		r.Logger.Warn("waiting for the remote store, which may have records that this broker lacks", "error", cause)
		if giveUp(last.Sub(since)) {
			cancel()
		}
	}), cancel
}

// plan returns what the bucket has of a partition. Without a continuous backup, that is its tiered segments.
func (s source) plan(ctx context.Context, id target) (*seed.Plan, error) {
	p := &seed.Plan{Partition: partitionOf(id.Spec)}
	stored, found := s.Partitions[p.Partition]
	if found && !stored.Excluded {
		p.Stored = &stored
	}
	if s.Moment == nil {
		if i := slices.IndexFunc(s.Tiered, func(t backup.Tiered) bool { return t.Partition == p.Partition }); i >= 0 {
			stored.Start, stored.Tiered = s.Tiered[i].LogStart, true
		}
	}
	p.Start, p.End = stored.Start, stored.To
	var copies []*layout.Manifest
	var err error
	if stored.Tiered {
		copies, err = seed.Copies(ctx, s.store, layout.Name{Topic: id.Topic, TopicID: id.TopicID, Partition: id.Partition})
	}
	if p.Stored != nil && id.log.EndOffset() == 0 && slices.ContainsFunc(copies, func(m *layout.Manifest) bool {
		// An older copy beyond the moment is of a history that a restore has undone.
		return m.Segment.EndOffset >= stored.To && m.Segment.EventTimestamp/1000 >= s.Moment.Whole.Taken.Unix()
	}) {
		p.Stored = nil // the segments reach further
	}
	if err == nil {
		err = p.Choose(ctx, s.store, copies)
	}
	if err == nil && p.Stored != nil && p.Start > stored.Start { // the leader would delete the segments before the gap
		err = fmt.Errorf("the segment with offset %d is missing from the store", p.Start-1)
	}
	return p, err
}

// replace gives a log the records of a plan, and what complete, unless it is nil, appends to them.
func (r *Refiller) replace(ctx context.Context, s source, t target, p *seed.Plan, complete func(*log.Log) error) error {
	size := p.Extents(p.LocalStart()).Bytes()
	room := t.log.Room().Open(diskroom.Rescue, size) // a refill that gave way to producers would lose records
	defer room.Keep()
	if err := room.Reserve(ctx, size); err != nil {
		return err
	}
	rebuild, err := t.follower.Rebuild(0)
	if err != nil {
		return err
	}
	defer rebuild.Discard()
	w, err := p.Begin(rebuild.Log)
	if err != nil {
		return err
	}
	written := func(bytes int64) { _ = room.Take(ctx, bytes) } // if the disk is full, the next write says so
	if err := extents.Download(ctx, s.store, []extents.Target{w.Target()}, written); err != nil {
		room.Free()
		return err
	}
	if err := w.Finish(); err != nil {
		return err
	}
	if complete != nil {
		if err := complete(rebuild.Log); err != nil {
			return err
		}
	}
	// The checkpoints of the old log must not apply to the new one.
	for _, step := range []func() error{r.Dirs.Checkpoint, rebuild.Install, r.Dirs.Checkpoint} {
		if err := step(); err != nil {
			return err
		}
	}
	if err := t.follower.SetNeedsRebuild(false); err != nil {
		return err
	}
	return t.log.EndLossesBelow(p.End)
}

// copyRest appends what old has beyond the end of l, and passes over the offsets that it has lost there.
func copyRest(l, old *log.Log) error {
	follower := l.Follow(math.MaxInt32)
	for l.EndOffset() < old.EndOffset() {
		end := l.EndOffset()
		if i := slices.IndexFunc(old.Losses(), func(m log.Loss) bool { return m.From <= end && end < m.To }); i >= 0 {
			loss := old.Losses()[i]
			if err := skip(l, loss.To, loss.Reason); err != nil {
				return err
			}
			if err := l.AcceptLosses(); err != nil { // the old log's list stays in force
				return err
			}
			continue
		}
		slice, err := old.Fetch(log.FetchRequest{Offset: end, MaxBytes: copyBytes, Limit: log.ToLogEnd, MinOne: true})
		if err != nil {
			return err
		}
		batches, err := slice.Detach()
		if err != nil || len(batches) == 0 {
			return err
		}
		if _, err := follower.Append(batches, log.CopyOptions{}); err != nil {
			return err
		}
	}
	return nil
}

// skip reports the offsets from the end of a log up to next as lost, and continues it there.
func skip(l *log.Log, next int64, reason string) error {
	if err := l.ReportLoss(log.Loss{From: l.EndOffset(), To: next, Reason: reason}); err != nil {
		return err
	}
	return l.SkipLostEnd()
}

// warnIfSkipped tells the operator if a log has continued far beyond the end that it was known to have.
func (r *Refiller) warnIfSkipped(t target, knownEnd int64) {
	if next := t.log.EndOffset(); next-knownEnd >= skipped.MinOffsets {
		lostend.WarnOfSkip(r.Logger, t.TopicPartition.String(), next)
	}
}

func (r *Refiller) logFilled(s source, t target, p *seed.Plan) {
	r.Logger.Warn("records that no replica had are back from the bucket; those after its newest moment are not",
		"partition", t.TopicPartition.String(), "below_offset", p.End, "moment", s.Time)
}
