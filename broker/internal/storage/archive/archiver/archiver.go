package archiver

import (
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/storage/archive"
	"gregor/broker/internal/storage/copier"
	"gregor/internal/config"
	"gregor/internal/problem"
	"gregor/log"
	"gregor/log/diskroom"
	"gregor/log/vfs"
)

// NotArchived is the verdict on a segment that stays only because it is not in the archive yet.
const NotArchived log.Verdict = "not_archived"

var errNoFolder = errors.New("this broker has no gregor.archive.dir; set it and restart, or set gregor.archive=false")

// Config is what an Archiver uses.
type Config struct {
	// Disabled leaves the folder alone, which may be that of another cluster. Segments then expire without a copy.
	Disabled bool

	Catalog        *replica.Catalog
	Settings       *config.Server // only keys that cannot change are read
	FS             vfs.FS
	Accounts       diskroom.Keeper // for a folder on the disk of a log directory; may be nil
	Broker         int32
	Cluster        string
	CheckRetention func() // must not block
	Jobs           *jobs.Supervisor
	Logger         *slog.Logger
	// Archived segments are stamped with Now, and expire by Earliest.
	Now, Earliest func() time.Time
}

// Archiver archives the partitions that this broker leads.
type Archiver struct {
	config  Config
	folder  *archive.Folder // nil without gregor.archive.dir
	queue   *copier.Queue[*job]
	plans   *jobs.Job
	expiry  *jobs.Job
	expired time.Time // when the plan last deleted old archived segments

	mu         sync.Mutex
	partitions map[*replica.Partition]*job
	busySince  time.Time // of the copy or the expiry in progress; zero if there is none
	totals     Totals
}

// progress is what is known of a partition under one leader epoch. Archiver.mu guards all but the epoch.
type progress struct {
	epoch    int32
	archived int64 // what the log has below this offset is in the archive
	pending  int64 // bytes that have expired and are not archived
	failure  error // of the last attempt
}

func archiveSpec() jobs.Spec {
	return jobs.Spec{
		Kind:    problem.ArchiveStalled,
		Symptom: "expired segments cannot be archived, and stay in the log",
		Fix:     "check that gregor.archive.dir is mounted, writable and not full",
		Grace:   jobs.LocalGrace,
	}
}

func expirySpec() jobs.Spec {
	return jobs.Spec{
		Kind:    problem.ArchiveStalled,
		Symptom: "old segments cannot be deleted from the archive",
		Fix:     "check the permissions in gregor.archive.dir",
		Grace:   jobs.LocalGrace,
	}
}

// Start returns a running archiver.
func Start(c Config) *Archiver {
	a := &Archiver{config: c, plans: c.Jobs.Job(archiveSpec()), expiry: c.Jobs.Job(expirySpec())}
	a.plans.Moot = func() bool {
		return !slices.ContainsFunc(c.Catalog.Unsorted(), func(t *replica.Topic) bool { return t.Config().Archive })
	}
	a.queue = copier.New(copier.Config[*job]{
		Prepare: a.create, Plan: a.plan, Step: a.step, Workers: func() int { return 1 }, Progress: c.CheckRetention,
		PlanJob: a.plans, StepJob: func(j *job) *jobs.Job { return j.supervised },
		First: c.Settings.FirstRetentionCheck, Interval: c.Settings.RetentionCheckInterval,
	})
	settings := c.Settings.Archive
	if settings.Dir == "" || c.Disabled {
		return a
	}
	a.folder = &archive.Folder{FS: c.FS, Root: settings.Dir, Broker: c.Broker, Compression: archive.None, Now: c.Now}
	a.folder.Expiring = a.plans.Progress
	a.folder.Cluster = c.Cluster
	a.folder.HasTopic = func(o archive.Origin) bool {
		id, err := controller.ParseID(o.TopicID)
		return err == nil && c.Catalog.ByID(id) != nil
	}
	if settings.Zstd {
		a.folder.Compression = archive.Zstd
	}
	a.queue.Start()
	return a
}

// Stop ends the copy in progress, whose segment stays in the log.
func (a *Archiver) Stop() {
	if !a.queue.Stop() {
		a.config.Logger.Warn("archive does not respond, stopping without waiting for it", "dir", a.folder.Root)
	}
}

// Check makes the archiver look for expired segments now. It never blocks.
func (a *Archiver) Check() { a.queue.Check() }

// ConfigChanged is Check for a topic whose overrides have changed.
func (a *Archiver) ConfigChanged(t *replica.Topic) {
	if t.HasOrHad(func(c *config.Topic) bool { return c.Archive }) {
		a.Check()
	}
}

// Keep limits retention to what is archived. It is a maintenance.Keeper.
func (a *Archiver) Keep(p *replica.Partition, conf *config.Topic, r log.Retention) log.Retention {
	if !conf.Archive || a.config.Disabled {
		return r
	}
	if a.folder == nil {
		a.plans.Report(jobs.Lasting(errNoFolder))
	}
	return r.Keeping(a.progressOf(p).archived, NotArchived)
}

// progressOf returns the zero value, which keeps everything, unless this broker leads p.
func (a *Archiver) progressOf(p *replica.Partition) progress {
	a.mu.Lock()
	defer a.mu.Unlock()
	if j := a.partitions[p]; j != nil && leads(p, j.progress.epoch) {
		return j.progress
	}
	return progress{}
}

func leads(p *replica.Partition, epoch int32) bool {
	l := p.Leadership()
	return l.IsLeader && l.Epoch == epoch
}
