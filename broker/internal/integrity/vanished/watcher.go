package vanished

import (
	"context"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"gregor/broker/internal/core/diskwatch"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/files/osfile"
	"gregor/internal/problem"
	"gregor/log/logdir"
)

const (
	interval = 500 * time.Millisecond
)

// Config is what a Watcher uses.
type Config struct {
	NodeID  int32
	FS      *diskwatch.FS
	Dirs    *logdir.Set
	LogDirs []string
	Catalog *replica.Catalog
	// LogFailures returns a number that changes whenever a log goes offline.
	LogFailures func() uint64
	// MetadataFile is the open database of the metadata. It is empty on ZooKeeper.
	MetadataFile string
	// MetadataVanished is called once, and must end all writes to that file. It must not wait for the Watcher to stop.
	MetadataVanished func(cause error)
	Jobs             *jobs.Supervisor
	Logger           *slog.Logger
}

// Watcher watches the files of one broker.
type Watcher struct {
	// Rebuild has a replica copied from its leader again. In a cluster, it is set before Start.
	Rebuild func(p *replica.Partition, cause error)

	config   Config
	metadata fs.FileInfo

	mu           sync.Mutex
	fenced       map[string]error // by log directory
	vanishedLogs []*logdir.Partition
}

// New returns a Watcher for files that have just been opened.
func New(c Config) (w *Watcher, err error) {
	w = &Watcher{config: c, fenced: map[string]error{}}
	if c.MetadataFile != "" {
		if w.metadata, err = os.Stat(c.MetadataFile); err != nil {
			return nil, fmt.Errorf("the metadata has vanished during the start; put it back: %w", err)
		}
	}
	return w, nil
}

// Start starts to watch. Its stop must be called before the broker records a clean stop in the directories.
func (w *Watcher) Start() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	repeat := func(check func()) {
		job := w.config.Jobs.Job(jobs.Spec{Symptom: "removed files would go unnoticed", Fix: jobs.FixDisk})
		running.Go(func() {
			job.Run(ctx, jobs.Every(interval), func(context.Context) error {
				check()
				return nil
			})
		})
	}
	for _, dir := range w.config.LogDirs {
		repeat(func() { w.checkDir(dir) })
	}
	repeat(w.checkMetadata)
	repeat((&partitionChecker{Watcher: w}).check)
	return func() {
		cancel()
		running.Wait()
		w.checkDirs()
	}
}

func (w *Watcher) checkDirs() {
	for _, dir := range w.config.LogDirs {
		w.checkDir(dir)
	}
}

func (w *Watcher) checkDir(dir string) {
	if err := w.config.Dirs.CheckDir(dir); err != nil {
		w.fence(dir, err)
	}
}

func (w *Watcher) checkMetadata() {
	if w.metadata == nil {
		return
	}
	err := osfile.CheckInPlace(os.Stat, w.config.MetadataFile, w.metadata)
	if err == nil {
		return
	}
	w.metadata = nil
	w.config.MetadataVanished(err)
	for _, dir := range w.config.LogDirs { // the next start may not know the topics of further records
		w.fence(dir, err)
	}
}

// fence takes a log directory and its logs offline, once.
func (w *Watcher) fence(dir string, cause error) {
	dir = filepath.Clean(dir)
	w.config.FS.Fence(dir, cause)
	w.mu.Lock()
	first := w.fenced[dir] == nil
	if first {
		w.fenced[dir] = cause
	}
	w.mu.Unlock()
	if !first {
		return
	}
	w.config.Logger.Error(w.dirProblem(dir, cause).String())
	for _, p := range w.config.Dirs.Partitions() {
		if p.Log() != nil && filepath.Dir(p.Dir()) == dir {
			p.Log().CheckFiles() // meets the fence
		}
	}
}

// Problems is a health check.
func (w *Watcher) Problems() (problems []problem.Problem) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, dir := range slices.Sorted(maps.Keys(w.fenced)) {
		problems = append(problems, w.dirProblem(dir, w.fenced[dir]))
	}
	if len(w.vanishedLogs) > 0 {
		problems = append(problems, w.logsProblem(w.vanishedLogs))
	}
	return problems
}

func (w *Watcher) dirProblem(dir string, cause error) problem.Problem {
	fix := "stop the broker, put the files back or mount the disk, and start it"
	if w.Rebuild != nil {
		fix += ", or start it on an empty directory to copy the replicas from the other brokers"
	}
	return problem.Problem{
		Kind: problem.FilesVanished, Subject: problem.Broker(w.config.NodeID), Fails: true,
		Cause: fmt.Sprintf("broker %d stores no records in %s, because %v", w.config.NodeID, dir, cause),
		Fix:   fix,
	}
}
