package logdir

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/testkit/seedtest"
	"gregor/internal/testkit/shorttest"
	"gregor/log"
	"gregor/log/batch"
	"gregor/log/vfs"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// follower is a replica of partition a-0 that remembers what it was sent, one record in each batch.
type follower struct {
	t       *testing.T
	options SetOptions
	set     *Set
	log     *log.Log
	*log.Follower
	epoch   int32
	batches map[int64][]byte
}

func followed() TopicPartition { return TopicPartition{"a", 0} }

func startFollower(t *testing.T, fsys vfs.FS, compacted bool) *follower {
	o := setOptions(fsys, 2)
	o.open, o.FileDeleteDelay = nil, -1
	o.CommitLogBytes = 1 << 20 // it is read after every cut
	o.Replicated = func(TopicPartition) bool { return true }
	o.Config = func(string) log.Config { return log.Config{SegmentBytes: 600, Compacted: compacted} }
	f := &follower{t: t, options: o, set: mustOpenSet(t, o), batches: map[int64][]byte{}}
	_, err := f.set.Create(spec("a", 0))
	must(t, err)
	f.follow()
	return f
}

func (f *follower) partition() *Partition {
	p, _ := f.set.Get(followed())
	return p
}

func (f *follower) follow() {
	f.log = f.partition().Log()
	f.Follower = f.log.Follow(1 << 20)
}

// kill restarts the broker without a power cut.
func (f *follower) kill() {
	f.set.Abandon()
	f.set = mustOpenSet(f.t, f.options)
	must(f.t, f.partition().Err())
	f.follow()
}

// next returns n batches to append.
func (f *follower) next(n int64) (records []byte) {
	for offset := f.log.EndOffset(); offset < f.log.EndOffset()+n; offset++ {
		var w batch.Builder
		w.Reset(batch.Options{BaseOffset: offset, LeaderEpoch: f.epoch})
		w.Append(1_700_000_000_000, []byte{byte(offset)}, make([]byte, 99))
		b, err := w.Finish(nil)
		must(f.t, err)
		f.batches[offset], records = b, append(records, b...)
	}
	return records
}

// commit appends n batches and makes them durable and committed.
func (f *follower) commit(n int64) {
	_, err := f.Append(f.next(n), log.CopyOptions{})
	must(f.t, errors.Join(err, f.log.Flush(), f.SetHighWatermark(f.log.EndOffset())))
}

// verify checks that a disk after a power cut has the records below end, no hole, the right epochs and no sign of loss.
func (f *follower) verify(disk *crashfs.FS, end int64) {
	f.t.Helper()
	o := f.options
	o.FS = disk
	s, err := OpenSet(o) // the cleanup of mustOpenSet would keep every disk in memory
	must(f.t, err)
	defer s.Abandon()
	p, _ := s.Get(followed())
	must(f.t, p.Err())
	l := p.Log()
	if l.EndOffset() < end || p.MissingRecords() > 0 {
		f.t.Fatalf("the log ends at %d and misses %d records; %d were reported", l.EndOffset(), p.MissingRecords(), end)
	}
	for offset := l.StartOffset(); offset < l.EndOffset(); offset++ {
		slice, err := l.Fetch(log.FetchRequest{Offset: offset, Limit: log.ToLogEnd, MinOne: true})
		must(f.t, err)
		b := make([]byte, slice.Size)
		_, _ = slice.File.ReadAt(b, slice.Pos) // a failure shows below
		slice.Release()
		e, err := batch.ReadEntry(b)
		if err != nil || e.BaseOffset != offset || offset < end && !bytes.Equal(b, f.batches[offset]) {
			f.t.Fatalf("offset %d has %+v, %v", offset, e, err)
		}
		epoch, epochEnd, _ := l.EpochEnd(e.LeaderEpoch)
		if latest, _ := l.LatestEpoch(); epoch != e.LeaderEpoch || epochEnd <= offset ||
			offset == l.EndOffset()-1 && latest != epoch {
			f.t.Fatalf("offset %d has epoch %d; the list has %d until %d, and %d last", offset, e.LeaderEpoch, epoch,
				epochEnd, latest)
		}
	}
}

// The power is cut at every call of a random history of appends, truncations, checkpoints and kills.
func TestFollowerKeepsWhatItReports(t *testing.T) {
	for seed := range seedtest.RangeShort(t, 6, 1) {
		r, disk := rand.New(rand.NewPCG(seed, 1)), crashfs.New()
		fsys := faultfs.New(disk)
		f := startFollower(t, fsys, seed%2 == 0)
		var mu sync.Mutex
		var cuts []*crashfs.FS
		cutRand := rand.New(rand.NewPCG(seed, 2))
		cut := func(policy crashfs.Policy) {
			mu.Lock()
			defer mu.Unlock()
			cuts = append(cuts, disk.CrashClone(cutRand, policy))
		}
		check := func(end int64) {
			mu.Lock()
			taken := cuts
			cuts = nil
			mu.Unlock()
			for _, d := range shorttest.Sample(taken) {
				f.verify(d, end)
			}
		}
		fsys.Observe(func(op faultfs.Op) {
			if op.Kind.Changes() {
				cut(crashfs.Random())
			}
		})
		for range 40 {
			kept := f.step(r)
			reported := f.log.DurableEnd()
			check(kept)
			f.verify(disk.CrashClone(r, crashfs.LoseAll()), reported)
			must(t, f.set.Sync(t.Context()))
			check(kept)
		}
		fsys.Observe(nil)
		must(t, f.set.Close())
	}
}

// step does something to the log and returns the offset below which a crash meanwhile must lose nothing.
func (f *follower) step(r *rand.Rand) (kept int64) {
	kept = f.log.DurableEnd()
	switch r.IntN(10) {
	case 0, 1:
		offset := max(f.log.EndOffset()-r.Int64N(8), 0)
		if kept = min(kept, offset); offset < f.log.StartOffset() {
			kept = 0
			clear(f.batches)
		}
		must(f.t, f.set.Truncate(followed(), f.Follower, offset))
		if last, err := batch.ReadEntry(f.batches[offset-1]); err == nil && kept > 0 {
			f.epoch = last.LeaderEpoch // the other history may have older epochs than what was cut
		}
	case 2:
		must(f.t, f.set.StartOver(followed(), f.Follower, r.Int64N(50)))
		kept = 0
		clear(f.batches)
	case 3:
		_, err := f.Append(f.next(1+r.Int64N(6)), log.CopyOptions{})
		must(f.t, err)
		f.kill()
	case 4:
		must(f.t, f.set.FollowStart(followed(), f.Follower, f.log.StartOffset()+2))
	default:
		f.epoch += r.Int32N(2)
		f.commit(1 + r.Int64N(6))
		must(f.t, f.set.Checkpoint())
	}
	return kept
}

func TestTruncationWaitsForItsCheckpoint(t *testing.T) {
	disk := crashfs.New()
	fsys := faultfs.New(disk)
	f := startFollower(t, fsys, false)
	defer f.set.Abandon()
	f.commit(2)
	must(t, f.set.Checkpoint())
	f.commit(8)
	// The files now say 10, although the Dir cannot know that.
	remove := fsys.Add(faultfs.Rule{Kind: faultfs.SyncDir, Path: "/d[1]", Err: syscall.EIO})
	wantIs(t, f.set.Checkpoint(), syscall.EIO)
	wantIs(t, f.set.Truncate(followed(), f.Follower, 5), syscall.EIO)
	remove()
	must(t, f.set.Truncate(followed(), f.Follower, 5))
	f.verify(disk.CrashClone(rand.New(rand.NewPCG(1, 1)), crashfs.KeepAll()), 5)
}

func TestTruncationDuringAMove(t *testing.T) {
	disk := crashfs.New()
	fsys := faultfs.New(disk)
	f := startFollower(t, fsys, false)
	defer f.set.Abandon()
	f.commit(10)
	entered, proceed := make(chan struct{}), make(chan struct{})
	fsys.Add(faultfs.Rule{Kind: faultfs.Sync, Path: "/d2/*/*.log", After: 2, Times: 1, Entered: entered, Block: proceed})
	must(t, f.set.Move(followed(), "/d2"))
	m := f.set.moves.get(followed())
	<-entered
	must(t, f.set.Truncate(followed(), f.Follower, 4))
	f.epoch++
	f.commit(6)
	close(proceed)
	<-m.done
	if dir := f.partition().Dir(); dir != "/d2/a-0" {
		t.Fatalf("the partition is in %s", dir)
	}
	f.verify(disk.CrashClone(rand.New(rand.NewPCG(1, 1)), crashfs.LoseAll()), 10)
	must(t, f.set.Truncate(followed(), f.Follower, 2))
	f.verify(disk.CrashClone(rand.New(rand.NewPCG(1, 1)), crashfs.LoseAll()), 2)
}

func TestOffsetsOfTheLeaderAreCheckpointedWithoutAWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := crashfs.New()
		f := startFollower(t, disk, false)
		defer f.set.Abandon()
		_, err := f.Append(f.next(3), log.CopyOptions{})
		must(t, err)
		<-time.After(2 * DefaultCheckpointInterval)
		must(t, f.SetHighWatermark(2))
		<-time.After(DefaultHighWatermarkInterval)
		synctest.Wait()
		if got := readFile(t, disk, "/d1/replication-offset-checkpoint"); got != "0\n1\na 0 2\n" {
			t.Fatalf("the high watermarks are %q", got)
		}
		must(t, f.set.FollowStart(followed(), f.Follower, 3))
		if got := readFile(t, disk, "/d1/log-start-offset-checkpoint"); got != "0\n1\na 0 2\n" {
			t.Fatalf("the log starts are %q", got)
		}
	})
}

func TestLossIsRememberedUntilItIsAccepted(t *testing.T) {
	disk := crashfs.New()
	f := startFollower(t, disk, false)
	f.commit(3)
	must(t, f.set.Close())
	must(t, disk.Remove("/d1/gregor-manifest"))
	writeFile(t, disk, "/d1/replication-offset-checkpoint", "0\n1\na 0 5\n")
	for i, want := range []int64{2, 2, 0} {
		f.set = mustOpenSet(t, f.options)
		if got := f.partition().MissingRecords(); got != want {
			t.Fatalf("start %d: %d records are missing, want %d", i, got, want)
		}
		if i == 1 {
			must(t, f.partition().Log().AcceptLosses())
		}
		must(t, f.set.Close())
	}
}

func TestSetAside(t *testing.T) {
	disk := crashfs.New()
	f := startFollower(t, disk, false)
	f.commit(3)
	must(t, f.set.Checkpoint())
	path, err := f.set.SetAside(followed())
	must(t, err)
	_, err = f.set.Create(spec("a", 0))
	must(t, err)
	f.kill()
	defer f.set.Abandon()
	if !strings.HasSuffix(path, "-stray") || f.log.EndOffset() != 0 || f.partition().MissingRecords() != 0 ||
		readFile(t, disk, path+"/00000000000000000000.log") == "" {
		t.Fatalf("set aside as %s; the new log ends at %d", path, f.log.EndOffset())
	}
}
