package log

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/files/osfile"
	"gregor/log/batch"
	"gregor/log/commit"
	"gregor/log/vfs"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// closeCheckFS counts the segment files that are closed with unsynced writes.
type closeCheckFS struct {
	vfs.FS
	unsynced atomic.Int64
}

type closeCheckFile struct {
	vfs.File
	fsys            *closeCheckFS
	written, synced atomic.Int64
}

func (c *closeCheckFS) wrap(open func(string) (vfs.File, error), name string) (vfs.File, error) {
	f, err := open(name)
	if err != nil || filepath.Ext(name) != logExt {
		return f, err
	}
	return &closeCheckFile{File: f, fsys: c}, nil
}

func (c *closeCheckFS) Create(name string) (vfs.File, error) { return c.wrap(c.FS.Create, name) }
func (c *closeCheckFS) Open(name string) (vfs.File, error)   { return c.wrap(c.FS.Open, name) }

func (f *closeCheckFile) WriteAt(b []byte, pos int64) (int, error) {
	defer f.written.Add(1)
	return f.File.WriteAt(b, pos)
}

func (f *closeCheckFile) Sync() error {
	written := f.written.Load()
	err := f.File.Sync()
	if err == nil {
		f.synced.Store(written)
	}
	return err
}

func (f *closeCheckFile) Close() error {
	if f.written.Load() != f.synced.Load() {
		f.fsys.unsynced.Add(1)
	}
	return f.File.Close()
}

// crowd is a number of logs that may keep two segments open for writing, and three other files while they are read.
type crowd struct {
	disk      *crashfs.FS
	faults    *faultfs.FS
	checked   *closeCheckFS
	committer *commit.Committer
	logs      []*Log
}

const crowdWriters, crowdReaders = 2, 3

func newCrowd(t *testing.T, logs int, cfg Config) *crowd {
	c := &crowd{disk: newFS(t)}
	c.faults = faultfs.New(c.disk)
	c.checked = &closeCheckFS{FS: c.faults}
	c.committer = commit.New("/", nil)
	t.Cleanup(c.committer.Close)
	o := options(c.checked)
	o.Config, o.Committer, o.Handles = cfg, committedBy(c.committer), NewHandleCache(c.checked, 0)
	o.Handles.SetLimits(crowdWriters, crowdReaders)
	for i := range logs {
		o.Dir = fmt.Sprintf("/data/topic-%d", i)
		l := mustOpen(t, o)
		t.Cleanup(l.Abandon)
		c.logs = append(c.logs, l)
	}
	must(t, c.committer.Flush(t.Context()))
	return c
}

// evicted returns a log with records whose active segment is closed.
func (c *crowd) evicted(t *testing.T) (*Log, map[int64][]byte) {
	l := c.logs[0]
	want := fill(t, l, 2)
	must(t, l.Flush())
	for slices.Contains(c.disk.OpenFiles(), l.list.Load().active().path(logExt)) {
		for _, other := range c.logs[1:] {
			fill(t, other, 1)
			must(t, c.committer.Flush(t.Context()))
		}
	}
	return l, want
}

func TestMoreLogsThanOpenFiles(t *testing.T) {
	for name, cfg := range map[string]Config{
		"synced":       {},
		"unsynced":     {FlushMessages: math.MaxInt64},
		"rolling":      {SegmentBytes: 500},
		"preallocated": {SegmentBytes: 500, Preallocate: true, FlushMessages: math.MaxInt64},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCrowd(t, 12, cfg)
				want := make([]map[int64][]byte, len(c.logs))
				for round := range 5 {
					for i, l := range c.logs {
						if round == 0 {
							want[i] = map[int64][]byte{}
						}
						maps.Copy(want[i], fill(t, l, 1))
						if n := l.handles.writers.count(); n > crowdWriters {
							t.Fatalf("%d segments are open for writing: %v", n, c.disk.OpenFiles())
						}
					}
				}
				for i, l := range c.logs {
					sameBatches(t, readAll(t, l, 0, ToLogEnd), want[i], 0, 15)
					must(t, l.Close())
				}
				if n, open := c.checked.unsynced.Load(), c.disk.OpenFiles(); n > 0 || len(open) > 0 {
					t.Errorf("%d files were closed with unsynced writes; still open: %v", n, open)
				}
			})
		})
	}
}

func TestEvictionBesideWritersAndReaders(t *testing.T) {
	c := newCrowd(t, 8, Config{SegmentBytes: 1000, FlushMessages: 7})
	var wg sync.WaitGroup
	for worker := range 4 {
		wg.Go(func() {
			random := rng(uint64(worker))
			for range 200 {
				mustAppend(t, c.logs[random.IntN(len(c.logs))], batchOf(t, 1, 40, 1000, batch.Options{}))
				readAll(t, c.logs[random.IntN(len(c.logs))], 0, ToHighWatermark)
			}
		})
	}
	wg.Wait()
	total := 0
	for _, l := range c.logs {
		total += len(readAll(t, l, 0, ToLogEnd))
		must(t, l.Close())
	}
	if n := c.checked.unsynced.Load(); total != 800 || n > 0 {
		t.Errorf("read %d of 800 batches; %d files were closed with unsynced writes", total, n)
	}
}

func TestBusyLogStaysOpen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrowd(t, 10, Config{})
		c.logs[0].handles.SetLimits(4, crowdReaders)
		fill(t, c.logs[0], 1)
		c.faults.Add(faultfs.Rule{Kind: faultfs.Open, Path: "topic-0/", Err: syscall.EIO})
		for _, l := range c.logs[1:] {
			fill(t, c.logs[0], 1)
			synctest.Wait()
			fill(t, l, 1)
			synctest.Wait()
		}
	})
}

func TestFailedReopen(t *testing.T) {
	for errno, offline := range map[syscall.Errno]bool{syscall.EMFILE: false, syscall.ENFILE: false, syscall.EIO: true} {
		c := newCrowd(t, 4, Config{})
		l, want := c.evicted(t)
		restore := c.faults.Add(faultfs.Rule{Kind: faultfs.Open, Err: errno})
		_, err := appendTo(l, batchOf(t, 1, 10, 1000, batch.Options{}), 0)
		if !errors.Is(err, errno) || (l.Err() != nil) != offline {
			t.Errorf("%v: append returned %v, the log's error is %v", errno, err, l.Err())
		}
		if !offline {
			restore()
			maps.Copy(want, fill(t, l, 1))
			must(t, l.Flush())
		}
		sameBatches(t, readAll(t, l, 0, ToHighWatermark), want, 0, l.EndOffset())
	}
}

func TestReopenTakesTheDescriptorOfAnotherLog(t *testing.T) {
	c := newCrowd(t, 4, Config{})
	l, _ := c.evicted(t)
	c.faults.Add(faultfs.Rule{Kind: faultfs.Open, Err: syscall.EMFILE, Match: func(faultfs.Op) bool {
		return len(c.disk.OpenFiles()) >= crowdWriters
	}})
	fill(t, l, 1)
}

func TestSegmentChangedWhileClosed(t *testing.T) {
	for want, change := range map[error]func(vfs.FS, string) error{
		fs.ErrNotExist:     vfs.FS.Remove,
		osfile.ErrVanished: func(fsys vfs.FS, path string) error { return writeFile(fsys, path, nil) },
	} {
		c := newCrowd(t, 4, Config{})
		l, _ := c.evicted(t)
		must(t, change(c.disk, l.list.Load().active().path(logExt)))
		_, err := appendTo(l, batchOf(t, 1, 10, 1000, batch.Options{}), 0)
		if !errors.Is(err, want) || !errors.Is(err, ErrOffline) {
			t.Errorf("got %v, want an offline log and %v", err, want)
		}
	}
}

func TestClosedSegmentIsReadOnAReadOnlyDisk(t *testing.T) {
	c := newCrowd(t, 4, Config{})
	l, want := c.evicted(t)
	c.faults.Add(faultfs.Rule{Kind: faultfs.Open, Err: syscall.EROFS})
	sameBatches(t, readAll(t, l, 0, ToHighWatermark), want, 0, l.EndOffset())
	if _, err := appendTo(l, batchOf(t, 1, 10, 1000, batch.Options{}), 0); !errors.Is(err, ErrOffline) {
		t.Errorf("append returned %v", err)
	}
}

func TestFailedSyncBeforeEviction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrowd(t, 4, Config{FlushMessages: math.MaxInt64})
		c.faults.Add(faultfs.Rule{Kind: faultfs.Sync, Path: "topic-0/", Err: syscall.EIO})
		for _, l := range c.logs {
			fill(t, l, 1)
		}
		synctest.Wait()
		if l := c.logs[0]; !errors.Is(l.Err(), syscall.EIO) || l.RecoveryPoint() != 0 {
			t.Errorf("error %v, recovery point %d", l.Err(), l.RecoveryPoint())
		}
		fill(t, c.logs[1], 1)
	})
}

func TestWriterWaitsOnlySoLongForSyncs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrowd(t, 3, Config{FlushMessages: math.MaxInt64})
		c.committer.Close()
		start := time.Now()
		for _, l := range c.logs {
			fill(t, l, 1)
		}
		if took, open := time.Since(start), c.disk.OpenFiles(); took != maxEvictionWait || len(open) != 3 {
			t.Errorf("took %v; open: %v", took, open)
		}
	})
}

func TestSlicesOutliveEviction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrowd(t, 8, Config{})
		var held []Slice
		for _, l := range c.logs {
			fill(t, l, 1)
			if !l.ShortOfFiles() {
				s, err := l.Fetch(FetchRequest{Offset: 0, MaxBytes: 1 << 20, Limit: ToLogEnd, MinOne: true})
				must(t, err)
				held = append(held, s.Slice)
			}
		}
		if len(held) < crowdReaders || len(held) > crowdReaders+crowdWriters {
			t.Errorf("%d slices before files were short", len(held))
		}
		fill(t, c.logs[0], 1) // through the handle that its slice holds
		for i := range held {
			must(t, batch.Verify(content(t, &held[i])))
			held[i].Release()
		}
		if c.logs[0].ShortOfFiles() {
			t.Error("files are short with no slice held")
		}
	})
}

func TestAppendToOpenFileDoesNotAllocate(t *testing.T) {
	o := options(vfs.OS())
	o.Dir, o.Config.FlushMessages = t.TempDir(), math.MaxInt64
	o.Config.IndexIntervalBytes = math.MaxInt32
	o.Handles = NewHandleCache(o.FS, 0)
	o.Handles.SetLimits(1, 1)
	l := mustOpen(t, o)
	defer l.Abandon()
	b := batchOf(t, 1, 10, 1000, batch.Options{})
	if n := testing.AllocsPerRun(100, func() { mustAppend(t, l, b) }); n > 0 {
		t.Errorf("%v allocations for an append", n)
	}
}

// A log can go offline while it is being synced, for example by a failed append.
func TestFileIsNotEvictedDuringItsSync(t *testing.T) {
	o := options(newFS(t))
	o.Handles = NewHandleCache(o.FS, 0)
	l := mustOpen(t, o)
	defer l.Abandon()
	fill(t, l, 1)
	target, _ := l.BeginSync()
	_ = l.setOffline(syscall.EIO)
	evicted := l.handles.writers.sweep(0, func(*Log) {})
	l.EndSync(target, nil)
	if evicted || !l.handles.writers.sweep(0, func(*Log) {}) {
		t.Errorf("want the file evicted after its sync only; during it: %v", evicted)
	}
}
