package diskspace

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"gregor/broker/internal/core/diskwatch"
	"gregor/broker/internal/core/health"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/shortage"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/storage/maintenance"
	"gregor/internal/config"
	"gregor/log"
	"gregor/log/diskroom"
	"gregor/log/vfs"
)

// The time between two measurements by the clock, which are there to notice what others write and what is deleted.
const (
	calmInterval  = 10 * time.Second
	alertInterval = time.Second // while a disk is above a watermark
)

// reclaimInterval is how often a disk that rejects producers is searched for expired segments.
const reclaimInterval = 10 * time.Second

// Config is what a Guard needs.
type Config struct {
	FS          vfs.FS
	Dirs        []string // log.dirs
	Catalog     *replica.Catalog
	Maintenance *maintenance.Manager
	Settings    func() *config.Server
	// LevelChanged, which may be nil, is told what a directory takes. It must not block.
	LevelChanged func(dir string, l diskwatch.Level)
	Jobs         *jobs.Supervisor
	Logger       *slog.Logger
}

// Guard applies the watermarks to the file systems of the log directories. A nil Guard admits everything.
type Guard struct {
	Config
	disks    []*disk
	byDir    map[string]*disk // by cleaned path
	byDevice map[uint64]*disk

	started atomic.Bool
	woken   chan struct{}
	cancel  context.CancelFunc // nil before Start
	running sync.WaitGroup
}

// New returns a guard that keeps the accounts of the disks. It stops no producer and deletes nothing before Start. The
// directories need not exist yet.
func New(c Config) *Guard {
	g := &Guard{
		Config: c, byDir: make(map[string]*disk), byDevice: make(map[uint64]*disk), woken: make(chan struct{}, 1),
	}
	for _, dir := range c.Dirs {
		device, known := DeviceOf(c.FS, dir)
		d := g.byDevice[device]
		if d == nil || !known {
			d = &disk{guard: g, removable: make(map[*hold]struct{})}
			g.disks = append(g.disks, d)
		}
		if known {
			g.byDevice[device] = d
		}
		d.dirs = append(d.dirs, dir)
		g.byDir[filepath.Clean(dir)] = d
	}
	return g
}

// AccountOf implements diskroom.Keeper.
func (g *Guard) AccountOf(path string) diskroom.Account {
	for dir := filepath.Clean(path); ; dir = filepath.Dir(dir) {
		if d := g.byDir[dir]; d != nil {
			return d
		}
		if dir == filepath.Dir(dir) {
			break
		}
	}
	if config.DiskCapacity.Of(g.Settings()) > 0 {
		return diskroom.Unlimited{} // the accounts are those of the log directories alone
	}
	if device, known := DeviceOf(g.FS, path); known && g.byDevice[device] != nil {
		return g.byDevice[device]
	}
	return diskroom.Unlimited{}
}

// DeviceOf returns a number that directories on the same file system share. A directory that does not exist has the
// number of the one in which it would be created.
func DeviceOf(fsys vfs.FS, dir string) (device uint64, known bool) {
	teller, ok := fsys.(vfs.DeviceTeller)
	if !ok {
		return 0, false
	}
	device, err := teller.Device(dir)
	if parent := filepath.Dir(dir); errors.Is(err, fs.ErrNotExist) && parent != dir {
		return DeviceOf(fsys, parent)
	}
	return device, err == nil
}

// Start starts the goroutine. It waits for the maintenance manager, which must know all keepers before anything goes.
func (g *Guard) Start() {
	g.keepSpare() // before any measurement, or producers would be admitted to that space
	ctx, cancel := context.WithCancel(context.Background())
	g.cancel = cancel
	g.started.Store(true)
	g.running.Go(func() { g.run(ctx) })
}

// Stop ends the goroutine and waits for it. It does nothing before Start.
func (g *Guard) Stop() {
	if g.cancel != nil {
		g.cancel()
		g.running.Wait()
	}
}

// WatchShortages reports when the logs, whatever their free space, are about to run out of files or memory.
func (g *Guard) WatchShortages(broker int32, memory shortage.Memory, checks *health.Checks) (stop func()) {
	return shortage.Watch(broker, g.Dirs, memory, checks, g.Logger)
}

// Wake has all file systems measured now. It never blocks.
func (g *Guard) Wake() {
	select {
	case g.woken <- struct{}{}:
	default:
	}
}

// Admit returns nil if the leader of p may append size bytes. p must have a log.
func (g *Guard) Admit(p *replica.Partition, size int) *Stop { return g.admit(p, size, produceStopped) }

// AdmitCopy is Admit for a follower, which may use half of the reserve.
func (g *Guard) AdmitCopy(p *replica.Partition, size int) error {
	if stop := g.admit(p, size, copyingStopped); stop != nil {
		return stop.Err()
	}
	return nil
}

// AdmitRestored returns an error if a restore from the archive has to wait before it appends size bytes, so that it
// neither stops producers nor has other records deleted. The error wraps log.ErrNoSpace, which clients retry.
func (g *Guard) AdmitRestored(p *replica.Partition, size int) error {
	if g == nil {
		return nil
	}
	if room := p.Log.Room().Available(diskroom.Addition); room < int64(size) {
		return fmt.Errorf("%w: the restore waits for room, because the broker's disk is close to a watermark and can "+
			"spare only %s; delete a topic or make the disk larger", log.ErrNoSpace, bytesText(room))
	}
	return nil
}

func (g *Guard) admit(p *replica.Partition, size int, stopsAt level) *Stop {
	if g == nil || p.Topic.Internal {
		return nil
	}
	d := g.diskOf(p)
	if d == nil {
		return nil
	}
	stop := d.admit(size, stopsAt)
	if stop != nil && stopsAt == produceStopped {
		d.rejected.Add(1)
	}
	return stop
}

// Stopped returns why one of log.dirs takes no records from producers, or nil.
func (g *Guard) Stopped(dir string) *Stop {
	if g == nil {
		return nil
	}
	d := g.byDir[filepath.Clean(dir)]
	if d == nil {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.measureLocked()
	return d.stop
}

// LastStop is like Stopped as of the last measurement. It never waits for the disk.
func (g *Guard) LastStop(dir string) *Stop { return g.byDir[filepath.Clean(dir)].stopped.Load() }

// diskOf looks the directory up every time, because a log can be moved.
func (g *Guard) diskOf(p *replica.Partition) *disk {
	if len(g.disks) == 1 {
		return g.disks[0]
	}
	return g.byDir[filepath.Dir(p.Log.Dir())]
}

func (g *Guard) run(ctx context.Context) {
	select {
	case <-ctx.Done():
		return
	case <-g.Maintenance.Started():
	}
	job := g.Jobs.Job(jobs.Spec{Symptom: "the disk watermarks are not enforced", Fix: jobs.FixDisk, Stall: 30 * time.Minute})
	for {
		end := job.Begin() // a round may delete segments of every partition, with pauses
		began, interval := time.Now(), calmInterval
		g.keepSpare()
		for _, d := range g.disks {
			if d.round(ctx) {
				interval = alertInterval
			}
		}
		end()
		// A round may look at every segment, and writers ask for one after every few megabytes.
		select {
		case <-ctx.Done():
			return
		case <-time.After(min(restFactor*time.Since(began), interval)):
		}
		var tick <-chan time.Time
		if !off(g.Settings().Disk) {
			tick = time.After(interval)
		}
		select {
		case <-ctx.Done():
			return
		case <-g.woken:
		case <-tick:
		}
	}
}

// round frees what space it may, and reports whether the disk was above a watermark.
func (d *disk) round(ctx context.Context) (alert bool) {
	a := d.measure()
	if a.tight() {
		d.RemoveDeleted()
		a = d.measure()
	}
	if d.RejectsProducers() {
		d.reclaim(ctx)
		if time.Since(d.reclaimed) >= reclaimInterval {
			d.guard.Maintenance.RepeatCheck()
			d.reclaimed = time.Now()
		}
		a = d.measure()
	}
	alert = a.tight() && d.guard.offloads()
	if alert {
		more := d.offload(ctx, a.marks.tight()-a.usage.Free)
		a = d.measure()
		if more && a.usage.Free < a.marks.delete {
			return true // no record is given up for space that copies will free
		}
	}
	d.makeRoom(ctx, a)
	return alert || d.stopped.Load() != nil || a.usage.Free < a.marks.delete
}

func (g *Guard) offloads() bool { return g.Settings().Tiering }

// After each round, the goroutine sleeps for restFactor times the round's duration, but not beyond its interval.
const restFactor = 4

// Stats describes one file system.
type Stats struct {
	Dir            string // the first of log.dirs that is on it
	ProduceStopped bool
	CopyingStopped bool
	// Counted since the start.
	RejectedBatches, DeletedSegments, DeletedBytes int64
}

// Stats returns the state of each file system as of its last measurement.
func (g *Guard) Stats() (all []Stats) {
	for _, d := range g.disks {
		d.mu.Lock()
		level := d.account.level
		d.mu.Unlock()
		all = append(all, Stats{
			Dir: d.dirs[0], ProduceStopped: level >= produceStopped, CopyingStopped: level >= copyingStopped,
			RejectedBatches: d.rejected.Load(),
			DeletedSegments: d.deletedSegments.Load(), DeletedBytes: d.deletedBytes.Load(),
		})
	}
	return all
}
