package archiver

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/storage/archive"
	"gregor/broker/internal/storage/copier"
	"gregor/broker/internal/storage/maintenance"
	"gregor/internal/invariants"
	"gregor/log"
	"gregor/log/diskroom"
)

const (
	// slowAfter is how long one copy may take before the archive is reported as slow.
	slowAfter = time.Minute
	// expireEvery is the longest time between two passes over the archive for gregor.archive.retention.ms.
	expireEvery = time.Hour
)

var (
	errNoTopicID = errors.New("the topic has no id, which a controller older than Kafka 2.8 does not assign")
	// errOvertaken is a copy whose records were deleted meanwhile, or whose leadership has ended.
	errOvertaken = errors.New("the partition has changed")
)

// job is the expired segments of one partition that are left to archive.
type job struct {
	partition  *replica.Partition
	progress   progress
	segments   []log.SegmentForecast
	supervised *jobs.Job
}

func (a *Archiver) newJob(p *replica.Partition, epoch int32) *job {
	supervised := a.config.Jobs.Job(archiveSpec(), "topic", p.Topic.Name, "partition", p.Index)
	supervised.Moot = func() bool {
		return p.Topic.Deleted() || p.Topic.Partition(p.Index) != p || !p.Topic.Config().Archive || !leads(p, epoch)
	}
	return &job{partition: p, progress: progress{epoch: epoch}, supervised: supervised}
}

func (a *Archiver) create() {
	defer a.busy()()
	if err := a.folder.Create(); err != nil {
		a.config.Logger.Error("gregor.archive.dir cannot be created; expired segments stay in the log until it exists",
			"dir", a.folder.Root, "error", err)
	}
}

// plan finds the expired segments, and forgets the partitions that this broker no longer archives.
func (a *Archiver) plan(ctx context.Context) (due []*job, err error) {
	// Expiry comes first, because it may make the room that the copies need.
	if keep := a.config.Settings.Archive.Retention; keep >= 0 && time.Since(a.expired) >= min(keep/10, expireEvery) {
		a.expire(ctx, keep)
	}
	current := map[*replica.Partition]*job{}
	for _, t := range a.config.Catalog.All() {
		conf := t.Config()
		if !conf.Archive || conf.Mirror != "" { // nothing expires in a mirror
			continue
		}
		for _, p := range t.Partitions() {
			leadership := p.Leadership()
			if p.Log == nil || !leadership.IsLeader {
				continue
			}
			j := a.partitions[p] // only the queue's one worker changes the map and its values
			if j == nil || j.progress.epoch != leadership.Epoch {
				j = a.newJob(p, leadership.Epoch)
			}
			current[p] = j
			forecast, err := p.Log.Forecast(ctx, maintenance.Limits(conf))
			j.segments = expiredFrom(forecast.Segments, max(j.progress.archived, p.Log.StartOffset()))
			if a.planned(j, err) {
				due = append(due, j)
			}
		}
	}
	if len(current) > 0 && len(due) == 0 { // a missing folder is reported before anything expires
		_, err = a.config.FS.List(a.folder.Root)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.partitions = current
	return due, err
}

// planned records what waits in a partition, and reports whether that is anything.
func (a *Archiver) planned(j *job, err error) bool {
	if interrupted(err) {
		err = nil
	}
	if err != nil || len(j.segments) == 0 {
		j.supervised.Report(err)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	j.progress.pending = 0
	for _, s := range j.segments {
		j.progress.pending += s.Bytes
	}
	if len(j.segments) == 0 {
		j.progress.failure = err
	}
	return len(j.segments) > 0
}

// expiredFrom returns the segments that retention would delete, except those that end at or below offset.
func expiredFrom(segments []log.SegmentForecast, offset int64) []log.SegmentForecast {
	return slices.DeleteFunc(maintenance.Deletable(segments), func(s log.SegmentForecast) bool { return s.Next <= offset })
}

// step archives the first segment of a job.
func (a *Archiver) step(ctx context.Context, j *job) (copier.Outcome, error) {
	if len(j.segments) == 0 {
		return copier.Idle, nil
	}
	p, segment := j.partition, j.segments[0]
	r := archive.Range{From: max(j.progress.archived, p.Log.StartOffset()), Next: segment.Next}
	if r.From < r.Next {
		stored, err := a.store(ctx, j, r)
		if err != nil {
			return copier.Failed, a.failed(j, err)
		}
		if invariants.Enabled {
			assertArchived(r, stored)
		}
		r.Next = stored.Next
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	j.progress.archived, j.progress.failure = max(j.progress.archived, r.Next), nil
	if r.Next == segment.Next {
		j.progress.pending -= segment.Bytes
		j.segments = j.segments[1:]
	}
	return copier.Advanced, nil
}

func (a *Archiver) store(ctx context.Context, j *job, r archive.Range) (*archive.Segment, error) {
	p, t := j.partition, j.partition.Topic
	check := func() error {
		if t.Deleted() || !t.Config().Archive || !leads(p, j.progress.epoch) || p.Log.StartOffset() > r.From {
			return errOvertaken
		}
		return nil
	}
	if err := check(); err != nil {
		return nil, err
	}
	if t.ID == [16]byte{} {
		return nil, errNoTopicID
	}
	if err := p.Log.CheckComplete(j.progress.archived, r.Next); err != nil {
		return nil, err
	}
	if stable := p.Log.LastStable(); stable < r.Next {
		return nil, fmt.Errorf("the transaction at offset %d is still open; see gregor cluster txn list", stable)
	}
	origin := archive.Origin{
		Topic: t.Name, TopicID: controller.FormatID(t.ID),
		Partition: p.Index, Partitions: len(t.Partitions()),
	}
	defer a.busy()()
	room := diskroom.Of(a.config.Accounts, a.folder.Root).Open(diskroom.Replacement, j.segments[0].Bytes)
	defer room.Keep() // retention deletes the segment before any record is deleted early
	source := archive.Source{Origin: origin, Log: p.Log, Check: check, Progress: j.supervised.Progress, Room: room}
	s, written, err := a.folder.Store(ctx, source, r)
	if written {
		a.config.Logger.Info("segment archived", "topic", t.Name, "partition", p.Index, "offsets", s.Range.String(),
			"file", s.Path(), "bytes", s.StoredBytes)
		a.count(func(n *Totals) { n.Segments, n.Bytes = n.Segments+1, n.Bytes+s.StoredBytes })
	}
	return s, err
}

// failed ends a job, and returns err unless the job was only interrupted. The next check tries again.
func (a *Archiver) failed(j *job, err error) error {
	if errors.Is(err, errOvertaken) || errors.Is(err, log.ErrOffsetOutOfRange) {
		a.Check()
		return nil
	}
	if interrupted(err) {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	j.progress.failure = err
	a.totals.Failures++
	return err
}

func interrupted(err error) bool {
	return errors.Is(err, log.ErrClosed) || errors.Is(err, context.Canceled)
}

func (a *Archiver) expire(ctx context.Context, keep time.Duration) {
	defer a.busy()()
	n, err := a.folder.Expire(ctx, a.config.Earliest().Add(-keep))
	if n > 0 {
		a.config.Logger.Info("archived segments deleted", "reason", "gregor.archive.retention.ms", "segments", n)
		a.count(func(t *Totals) { t.Expired += int64(n) })
	}
	if ctx.Err() != nil {
		return
	}
	a.expiry.Report(err)
	if err != nil {
		a.count(func(t *Totals) { t.Failures++ })
		return
	}
	a.expired = time.Now()
}

// busy notes that the archive's file system is being waited for, until the returned function is called.
func (a *Archiver) busy() (done func()) {
	set := func(since time.Time) {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.busySince = since
	}
	set(a.config.Now())
	return func() { set(time.Time{}) }
}
