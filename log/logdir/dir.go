package logdir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"gregor/internal/files/osfile"
	"gregor/log"
	"gregor/log/atomicfile"
	"gregor/log/commit"
	"gregor/log/internal/commitlog"
	"gregor/log/internal/manifest"
	"gregor/log/internal/syncpoint"
	"gregor/log/vfs"
)

const lockFile = ".lock"

// Dir is an open log directory. All methods may be called concurrently.
type Dir struct {
	opts  Options
	limit atomic.Int32 // Options.Parallel, which can change
	id    identity
	clean bool
	// unnamed says that meta.properties is to be written, fresh that there is none.
	unnamed, fresh bool
	lock           io.Closer
	read           checkpointSet // as found by OpenSet
	manifest       *manifest.Manifest
	siblings       []*Dir // all directories of the Set, including this one
	device         uint64 // of its file system, if it belongs to a Set and that is known

	handles   *log.HandleCache
	committer *commit.Committer
	ownCommit *commit.Committer // nil if the committer was handed in
	ownHandle *log.HandleCache  // nil if the cache was handed in

	commitLog  *commitlog.Log  // nil before openLogs
	syncPoints *syncpoint.File // likewise
	// replayedElsewhere were moved to other directories by hand, and have got their records from this commit log.
	replayedElsewhere []TopicPartition

	moved     trigger // something moved since the last checkpoint
	highMoved trigger // the high watermark of a replicated log did
	grown     growth
	ceilings  ceilings
	removal   removalQueue
	futures   []futureDir // found by OpenSet
	strays    strayList
	vanished  map[TopicPartition]bool // found by OpenSet; see findVanished
	loaded    []TopicPartition        // the partitions that OpenSet has found, sorted by compareNames
	stop      chan struct{}
	running   sync.WaitGroup // the background goroutines

	checkpoints struct {
		sync.Mutex
		onDisk  checkpointSet
		created bool                  // see createRecoveryPoints
		unsure  [checkpointFiles]bool // a write failed, so the file may or may not be what onDisk says
		waiting waitingStarts
	}
	mu struct {
		sync.RWMutex
		partitions map[TopicPartition]*Partition
		busy       map[TopicPartition]struct{} // being made or deleted
		closed     bool
		calls      sync.WaitGroup // changes in progress
	}
}

// futureDir is a directory with the suffix -future.
type futureDir struct {
	id  TopicPartition
	dir string
}

// claim locks the directory, and reads its identity and whether its last stop was clean. Apart from creating the
// directory and its lock, it only undoes interrupted renames.
func claim(opts Options) (*Dir, error) {
	d := &Dir{opts: opts.withDefaults(), stop: make(chan struct{})}
	for _, t := range []*trigger{&d.moved, &d.highMoved, &d.grown.due, &d.grown.renewed} {
		t.wake = make(chan struct{}, 1)
	}
	d.SetParallel(d.opts.Parallel)
	d.removal.wake = make(chan struct{}, 1)
	d.mu.partitions = make(map[TopicPartition]*Partition)
	d.mu.busy = make(map[TopicPartition]struct{})
	if err := d.take(); err != nil {
		return nil, advise(err)
	}
	if err := d.look(); err != nil {
		d.release()
		return nil, advise(err)
	}
	return d, nil
}

// take makes and locks the directory.
func (d *Dir) take() error {
	fsys, dir := d.opts.FS, d.opts.Dir
	info, err := fsys.Stat(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if err := checkLink(dir); err != nil {
			return err
		}
		if err := makeDurable(fsys, dir); err != nil {
			return fmt.Errorf("making the log directory: %w", err)
		}
	case err != nil:
		return fmt.Errorf("log directory: %w", err)
	case !info.IsDir():
		return fmt.Errorf("log directory %s is a file; name a directory, or move the file away", dir)
	}
	d.lock, err = fsys.Lock(filepath.Join(dir, lockFile))
	if errors.Is(err, vfs.ErrLocked) {
		return fmt.Errorf("%w: %s; stop that process, or use another directory", ErrInUse, dir)
	}
	if err != nil {
		return fmt.Errorf("locking the log directory: %w", err)
	}
	return nil
}

// makeDurable makes a directory and whatever is missing above it.
func makeDurable(fsys vfs.FS, dir string) error {
	missing := []string{dir}
	for up := filepath.Dir(dir); up != filepath.Dir(up); up = filepath.Dir(up) {
		if _, err := fsys.Stat(up); err == nil {
			break
		}
		missing = append(missing, up)
	}
	if err := fsys.MkdirAll(dir); err != nil {
		return err
	}
	for _, m := range slices.Backward(missing) {
		if err := fsys.SyncDir(filepath.Dir(m)); err != nil {
			return err
		}
	}
	return nil
}

// look reads meta.properties, the checkpoints, the manifest and the marker of a clean stop.
func (d *Dir) look() (err error) {
	fsys, dir := d.opts.FS, d.opts.Dir
	if err := atomicfile.UndoRenames(fsys, dir); err != nil {
		return err
	}
	d.id, d.unnamed, err = identify(fsys, dir, identity{BrokerID: d.opts.BrokerID, ClusterID: d.opts.ClusterID})
	if err != nil {
		return err
	}
	if d.unnamed {
		_, err := fsys.Stat(filepath.Join(dir, metaFile))
		d.fresh = errors.Is(err, fs.ErrNotExist)
	}
	d.read, err = readCheckpoints(fsys, dir, func(file string, err error) {
		d.opts.Logger.Warn("checkpoint is ignored", "file", file, "error", err)
	})
	if err == nil {
		err = d.readManifest()
	}
	if err != nil {
		return err
	}
	d.checkpoints.onDisk = d.read
	d.lookForMarker()
	return nil
}

// format writes the identity where it is not complete.
func (d *Dir) format() error {
	if !d.unnamed {
		return nil
	}
	fsys, dir := d.opts.FS, d.opts.Dir
	if err := replaceFile(fsys, dir, metaFile, d.id.format(d.opts.Now())); err != nil {
		return fmt.Errorf("writing the identity of the log directory: %w", err)
	}
	return fsys.SyncDir(dir)
}

// openLogs recovers the logs and starts the background work. After an error, the caller must release the directory.
func (d *Dir) openLogs() error {
	start := d.opts.Now()
	found, err := d.readCommitLog()
	if err != nil {
		return err
	}
	// The marker must go before a log is changed, but no earlier: a start that fails before this keeps its clean stop.
	if err := d.takeMarker(); err != nil {
		return err
	}
	d.share(found)
	if err := d.loadAll(); err != nil {
		return err
	}
	d.syncAtStart()
	d.startCommitLog()
	d.updateManifest()
	offline := 0
	for _, p := range d.mu.partitions {
		if p.err != nil {
			offline++
		}
	}
	d.running.Go(d.runCheckpoints)
	d.running.Go(d.runRenewals)
	d.running.Go(d.runLateSyncs)
	d.running.Go(d.runRemovals)
	if !d.clean {
		d.running.Go(d.checkTxnIndexes)
	}
	d.opts.Logger.Info("log directory is open", "dir", d.opts.Dir, "partitions", len(d.mu.partitions), "offline", offline,
		"clean", d.clean, "took", d.opts.Now().Sub(start))
	return nil
}

// share sets up what the logs share: the cache of open files, the committer and the commit log.
func (d *Dir) share(found *commitlog.Contents) {
	d.handles, d.committer = d.opts.Handles, d.opts.Committer
	if d.handles == nil {
		d.ownHandle = d.opts.newHandleCache()
		d.handles = d.ownHandle
	}
	if d.committer == nil {
		d.ownCommit = commit.New(d.opts.Dir, d.opts.Logger)
		d.committer = d.ownCommit
	}
	d.openCommitLog(found)
	d.opts.FS = d.handles.Reclaiming(d.opts.FS)
}

// loadAll opens the logs, several at a time.
func (d *Dir) loadAll() error {
	names, err := d.list()
	if err != nil {
		return err
	}
	if err := d.retractOtherSyncPoints(names); err != nil {
		return err
	}
	loaded := make([]*Partition, len(names))
	together := &gate{dir: d}
	defer together.release()
	err = d.parallel(len(names), func(i int) error {
		p, err := d.load(names[i], filepath.Join(d.opts.Dir, names[i].String()), together)
		loaded[i] = p
		return err
	})
	for _, p := range loaded {
		if p != nil {
			d.mu.partitions[p.id] = p
		}
	}
	d.vanished = d.findVanished()
	d.loaded = slices.SortedFunc(slices.Values(names), compareNames)
	return err
}

// list finds the partitions, and queues what is to be removed.
func (d *Dir) list() ([]TopicPartition, error) {
	entries, err := d.opts.FS.List(d.opts.Dir)
	if err != nil {
		return nil, fmt.Errorf("listing the log directory: %w", err)
	}
	var names []TopicPartition
	for _, e := range entries {
		if !isDirectory(e) {
			continue
		}
		path := filepath.Join(d.opts.Dir, e.Name())
		switch tp, kind := parseName(e.Name()); kind {
		case live:
			if d.isAlias(e) {
				d.opts.Logger.Warn("link to a partition of another log directory is ignored; remove the link", "link", path)
				continue
			}
			names = append(names, tp)
		case deleted:
			d.removeAt(path, d.opts.Now())
		case metadata, quorum, seal:
		case future:
			d.futures = append(d.futures, futureDir{tp, path})
		case stray:
			d.strays.add(path)
			d.opts.Logger.Warn("directory is left alone: its log was set aside; gregor repair prints or deletes it", "dir", path)
		case oldQuorum:
			d.opts.Logger.Warn("directory is left alone: it has metadata that this node no longer uses; "+
				"gregor repair deletes it", "dir", path)
		default:
			d.opts.Logger.Warn("directory is left alone: its name is not <topic>-<partition>", "dir", path)
		}
	}
	return names, nil
}

// parallel calls do for 0 to n-1 on as many goroutines as are allowed and joins the errors. After an error no more calls
// are begun.
func (d *Dir) parallel(n int, do func(i int) error) error {
	var (
		next   atomic.Int64
		failed atomic.Bool
		mu     sync.Mutex
		errs   []error
		wg     sync.WaitGroup
	)
	for range min(int(d.limit.Load()), n) {
		wg.Go(func() {
			for i := next.Add(1) - 1; i < int64(n) && !failed.Load(); i = next.Add(1) - 1 {
				if err := do(int(i)); err != nil {
					failed.Store(true)
					mu.Lock()
					errs = append(errs, err)
					mu.Unlock()
				}
			}
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

// SetParallel changes Options.Parallel.
func (d *Dir) SetParallel(n int) { d.limit.Store(int32(max(1, n))) }

// Path is the directory.
func (d *Dir) Path() string { return d.opts.Dir }

// BrokerID and ClusterID are those of meta.properties.
func (d *Dir) BrokerID() int32 { return d.id.BrokerID }

// ClusterID: see BrokerID.
func (d *Dir) ClusterID() string { return d.id.ClusterID }

// Get finds a partition.
func (d *Dir) Get(tp TopicPartition) (*Partition, bool) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	p, ok := d.mu.partitions[tp]
	return p, ok
}

// Partitions returns all partitions, sorted by topic and number.
func (d *Dir) Partitions() []*Partition {
	d.mu.RLock()
	all := slices.AppendSeq(make([]*Partition, 0, len(d.mu.partitions)), maps.Values(d.mu.partitions))
	d.mu.RUnlock()
	slices.SortFunc(all, func(a, b *Partition) int { return compareNames(a.id, b.id) })
	return all
}

// begin and end enclose a change; Close waits for those in progress.
func (d *Dir) begin() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.mu.closed {
		return ErrClosed
	}
	d.mu.calls.Add(1)
	return nil
}

func (d *Dir) end() { d.mu.calls.Done() }

// syncAtStart makes the files that OpenSet has found durable. A directory that was just unpacked or copied may be only
// in the page cache, although its checkpoints call it synced, and no later sync would cover its old segments. Nothing
// in the files tells a copy from the original, so this syncfs is made whatever it costs.
func (d *Dir) syncAtStart() {
	if len(d.mu.partitions) == 0 {
		return
	}
	err := d.opts.FS.SyncAll(d.opts.Dir)
	if err == nil || errors.Is(err, vfs.ErrUnsupported) {
		return
	}
	d.opts.Logger.Warn("the file system reports a failed write; check the disk, and if this directory was just copied, "+
		"copy it again", "dir", d.opts.Dir, "error", err)
}

// advise adds to an error of taking the directory what its operator can do about it.
func advise(err error) error {
	advice := ""
	switch {
	case errors.Is(err, syscall.ENOTDIR):
		advice = "a part of the path is a file: name another directory (log.dirs, --data-dir)"
	case errors.Is(err, syscall.EROFS):
		advice = "the file system is read-only: mount it writable, or name another directory (log.dirs, --data-dir)"
	case errors.Is(err, fs.ErrPermission):
		advice = "this user may not: change the owner or mode of the directory or of the one above it, or name another (log.dirs, --data-dir)"
	case errors.Is(err, syscall.EMFILE):
		advice = "too many open files: raise the limit (ulimit -n, LimitNOFILE=)"
	case errors.Is(err, osfile.ErrNoInodes):
		advice = "remove files (see df -i), or enlarge the file system"
	case osfile.NoSpace(err):
		advice = "the disk is full: make room, or name another directory (log.dirs, --data-dir)"
	}
	if advice == "" || strings.Contains(err.Error(), advice) { // a caller may have been told already
		return err
	}
	return fmt.Errorf("%w; %s", err, advice)
}
