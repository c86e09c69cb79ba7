package commitlog

import (
	"fmt"
	"log/slog"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gregor/log/internal/syncpoint"
	"gregor/log/vfs"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// sink is a file system whose synced handles drop what is written.
type sink struct {
	vfs.FS
	usage vfs.Usage
}

type sinkFile struct{ vfs.File }

func (s sink) Usage(string) (vfs.Usage, error) { return s.usage, nil }

func (s sink) OpenSync(name string) (vfs.File, error) {
	file, err := s.Open(name)
	return sinkFile{file}, err
}

func (sinkFile) WriteAt(b []byte, _ int64) (int, error) { return len(b), nil }

// fakeLog has segments that are synced at once.
type fakeLog struct {
	*Partition
	end, syncs atomic.Int64
}

func (*fakeLog) Committed(Receipt, bool) {}
func (*fakeLog) Announce()               {}

func (f *fakeLog) SyncSegments() {
	f.syncs.Add(1)
	f.BeginSync()
	f.EndSync(f.end.Load())
}

func (f *fakeLog) add(data []byte) bool { return f.Add(Place{End: f.end.Add(1)}, data, 0, false) }

const (
	memory       = 64 << 20
	quarterChunk = chunkSize / 4
)

// startOnSink returns a commit log that has been asked for its file. It runs in a bubble.
func startOnSink(t *testing.T, free int64, partitions int) (*Log, []*fakeLog) {
	l := Open(Options{
		SyncPoints: syncpoint.Read(crashfs.New(), "/"),
		FS:         sink{faultfs.New(crashfs.New()), vfs.Usage{Total: free, Free: free}}, Dir: "/", MaxBytes: 96 << 20,
		Memory: memory, Logger: slog.New(slog.DiscardHandler), InUse: func() {}, Wrote: func(Write) {},
	}, Empty())
	l.Start()
	t.Cleanup(l.Abandon)
	logs := make([]*fakeLog, partitions)
	for i := range logs {
		logs[i] = &fakeLog{Partition: l.Partition(fmt.Sprint("a-", i))}
		logs[i].Attach(logs[i], 0)
	}
	logs[0].add(nil)
	synctest.Wait()
	return l, logs
}

func TestSizeFollowsThePartitions(t *testing.T) {
	for name, c := range map[string]struct {
		partitions    int
		free, wantMiB int64
	}{
		"few":             {2, 1 << 40, 34},
		"more":            {30, 1 << 40, 62},
		"up to the limit": {500, 1 << 40, 96},
		"small disk":      {30, 260 << 20, 16},
		"uncounted disk":  {2, 0, 34},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l, logs := startOnSink(t, c.free, c.partitions)
				data := make([]byte, 30<<10)
				for i := range 4000 {
					if !logs[i%len(logs)].add(data) {
						t.Fatalf("append %d was declined: %+v", i, l.Stats())
					}
					logs[0].Commit(true)
					time.Sleep(time.Millisecond)
				}
				if size := l.Stats().Size >> 20; size != c.wantMiB {
					t.Errorf("the file has %d MiB, want %d", size, c.wantMiB)
				}
			})
		})
	}
}

func TestManyTinyAppendsBeginAPass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, logs := startOnSink(t, 1<<40, 100)
		for range memory/memoryPerEntry/len(logs) + 100 {
			for _, f := range logs {
				f.add(nil)
			}
			logs[0].Commit(true)
			time.Sleep(10 * time.Millisecond)
		}
		if s, syncs := l.Stats(), logs[0].syncs.Load(); syncs != 1 || 2*int64(s.Bytes) >= l.opts.MaxBytes {
			t.Errorf("%d syncs after %+v, want one before the file is half full", syncs, s)
		}
	})
}

// hungLog never ends a sync.
type hungLog struct{ *fakeLog }

func (hungLog) SyncSegments() {}

func TestAppendsAreBoundedWhileAPassHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, logs := startOnSink(t, 1<<40, 1)
		for l.Stats().Size < 32<<20 {
			logs[0].add(make([]byte, quarterChunk))
			logs[0].Commit(true)
			time.Sleep(time.Millisecond)
		}
		<-l.Drain(true)
		logs[0].Attach(hungLog{logs[0]}, logs[0].end.Load())
		taken := 0
		for ; logs[0].add(nil); taken++ {
			if taken%1000 == 0 {
				logs[0].Commit(true)
				synctest.Wait()
			}
		}
		if pass := memory / memoryPerEntry; taken < pass || taken > 3*pass {
			t.Errorf("%d appends were taken, want %d to %d", taken, pass, 3*pass)
		}
	})
}

func TestFileAboveALoweredLimitIsRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		opts := Options{
			SyncPoints: syncpoint.Read(crashfs.New(), "/"),
			FS:         crashfs.New(), Dir: "/", MaxBytes: 8 << 20,
			Logger: slog.New(slog.DiscardHandler), InUse: func() {}, Wrote: func(Write) {},
		}
		sizeAfterLoad := func() int64 {
			found, err := Read(opts.FS, opts.Dir)
			if err != nil {
				t.Fatal(err)
			}
			l := Open(opts, found)
			defer l.Abandon()
			f := &fakeLog{Partition: l.Partition("a-0")}
			f.Attach(f, 0)
			l.Start()
			for range 50 {
				f.add(make([]byte, quarterChunk))
				f.Commit(true)
				time.Sleep(time.Second)
			}
			return l.Stats().Size
		}
		before := sizeAfterLoad()
		opts.MaxBytes = minChunks * chunkSize
		if after := sizeAfterLoad(); after >= before || after != chunkStart(minChunks) {
			t.Errorf("the file went from %d to %d bytes, want %d", before, after, chunkStart(minChunks))
		}
	})
}

func TestFullFrameDoesNotWaitForTheCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, logs := startOnSink(t, 1<<40, 1)
		for range chunkSize / quarterChunk {
			if l.Stats().Writes > 0 {
				t.Fatal("a frame with room was written without a commit")
			}
			logs[0].add(make([]byte, quarterChunk))
			synctest.Wait()
		}
		if l.Stats().Writes == 0 {
			t.Error("the full frame was not written")
		}
	})
}

// Failures in quick succession would make the broker report a disk that cannot store records.
func TestFailedGrowthIsNotRetriedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, logs := startOnSink(t, 1<<40, 1)
		l.opts.FS.(sink).FS.(*faultfs.FS).Add(faultfs.Rule{Kind: faultfs.Open, Err: syscall.EMFILE, Times: 1})
		hasGrown := func() bool {
			for range 500 {
				logs[0].add(nil)
				logs[0].Commit(true)
				time.Sleep(time.Millisecond)
			}
			return l.Stats().Size > chunkStart(minChunks)
		}
		if hasGrown() {
			t.Error("the growth was retried at once")
		}
		if time.Sleep(retryDelay); !hasGrown() {
			t.Error("the growth was never retried")
		}
	})
}

func TestGrowthPausesUnlessSpaceIsShort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, logs := startOnSink(t, 1<<40, 1)
		fillAndPause := func(chunks int64) {
			for l.Stats().Used < chunks*chunkSize {
				if !logs[0].add(nil) {
					t.Fatal("an append was declined")
				}
				logs[0].Commit(true)
				synctest.Wait()
			}
			time.Sleep(syncPause)
			synctest.Wait()
		}
		fillAndPause(growChunks / 2)
		if got, want := l.Stats().Size, chunkStart(growChunks); got != want {
			t.Errorf("the half full file has %d bytes after one pause, want %d", got, want)
		}
		fillAndPause(growChunks*3/4 + 1)
		if got, want := l.Stats().Size, chunkStart(2*growChunks); got != want {
			t.Errorf("the nearly full file has %d bytes after one pause, want %d", got, want)
		}
	})
}
