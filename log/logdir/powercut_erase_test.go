package logdir_test

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"gregor/log"
	"gregor/log/logdir"
	"gregor/log/vfs"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// erasureTime allows for a deletion that has just missed a checkpoint.
const erasureTime = 2*logdir.DefaultCheckpointInterval + time.Second

// copies returns the files below dir that have a piece of the value of one of the batches.
func (h *history) copies(disk *crashfs.FS, dir string, batches []*stored) (paths []string) {
	h.t.Helper()
	entries, err := disk.List(dir)
	h.must(err)
	for _, e := range entries {
		path := dir + "/" + e.Name()
		if e.IsDir() {
			paths = append(paths, h.copies(disk, path, batches)...)
			continue
		}
		content, err := vfs.ReadFile(disk, path, math.MaxInt32)
		h.must(err)
		has := func(s *stored) bool {
			return len(s.bytes) > small && bytes.Contains(content, s.bytes[len(s.bytes)-31:][:30])
		}
		if slices.ContainsFunc(batches, has) {
			paths = append(paths, path)
		}
	}
	return paths
}

// wantErased checks that no commit log has a piece of the batches, even after a power cut.
func (h *history) wantErased(batches []*stored) {
	h.t.Helper()
	disk := h.cut(crashfs.LoseAll()).disk
	for _, dir := range h.options.Dirs {
		if slices.Contains(h.copies(disk, dir, batches), dir+"/"+commitLogName) {
			h.must(fmt.Errorf("the commit log in %s still has deleted records", dir))
		}
	}
}

// secrets appends records that only the commit log of /d1 keeps durable, and returns all that r has.
func (h *history) secrets(r *replica) []*stored {
	h.t.Helper()
	h.relyOnCommitLog(r, h.compacted)
	h.append(r, medium, small)
	if !slices.Contains(h.copies(h.disk, "/d1", r.kept), commitLogPath) {
		h.t.Fatal("the commit log does not have the records")
	}
	return r.kept
}

// dropTrimmed does what the broker does about a segment that has records on both sides of the log start.
func (h *history) dropTrimmed(r *replica) {
	h.t.Helper()
	h.removal("drop trimmed", r, func(*stored) bool { return false }, func() error {
		s, found, err := r.log.Trimmed()
		if !found {
			return err
		}
		if err := errors.Join(r.log.Roll(s.Base), r.log.Flush(), h.set.Checkpoint()); err != nil {
			return err
		}
		_, err = r.log.DropTrimmed(h.t.Context(), r.log.StartOffset(), h.set.CheckpointedRecoveryPoint(r.tp))
		if errors.Is(err, log.ErrNotYet) {
			err = nil
		}
		return errors.Join(err, r.log.DeleteBelowStart())
	})
}

func TestPowerCutAtEveryCallOfAnErasure(t *testing.T) {
	for name, remove := range map[string]func(*history, *replica){
		"deletion":  (*history).delete,
		"retention": func(h *history, r *replica) { h.retain(r, 0) },
		"trim":      func(h *history, r *replica) { h.append(r, small); h.deleteRecords(r, 1); h.dropTrimmed(r) },
		"start over": func(h *history, r *replica) {
			h.wait(logdir.DefaultCheckpointInterval) // its frames are freed, so it needs no void entry
			h.startOver(r, 100)
		},
		"move, then deletion": func(h *history, r *replica) { h.move(r); h.wait(erasureTime); h.delete(r) },
		"kill":                func(h *history, r *replica) { h.delete(r); h.kill() },
		"power cut":           func(h *history, r *replica) { h.delete(r); h.goOnAfter(h.cut(crashfs.LoseAll())) },
	} {
		t.Run(name, func(t *testing.T) {
			runHistory(t, 1, nil, func(h *history) {
				secrets := h.secrets(h.plain)
				h.cutAtEveryCall()
				remove(h, h.plain)
				h.relyOnCommitLog(h.compacted)
				h.wait(erasureTime)
				h.wantErased(secrets)
				h.relyOnCommitLog(h.compacted)
			})
		})
	}
}

// While each write of zeros hangs, an append must be acknowledged. It may leave old bytes behind it in its chunk.
func TestErasureDoesNotWaitForARareCheckpoint(t *testing.T) {
	runHistory(t, 1, func(o *logdir.Options) { o.CheckpointInterval = time.Hour }, func(h *history) {
		h.append(h.other, small)
		h.wait(erasureTime) // the next checkpoint is scheduled before the deletion
		secrets := h.secrets(h.plain)
		h.delete(h.plain)
		h.wait(erasureTime)
		h.wantErased(secrets)
	})
}

func TestErasureBesideAppends(t *testing.T) {
	runHistory(t, 1, nil, func(h *history) {
		h.relyOnCommitLog(h.plain, h.compacted)
		for range 5 {
			h.append(h.plain, 60<<10, 60<<10, 60<<10)
		}
		secrets := h.plain.kept
		h.delete(h.plain)
		h.cutAtEveryCall()
		entered, proceed := make(chan struct{}, 16), make(chan struct{})
		h.releases = append(h.releases, sync.OnceFunc(func() { close(proceed) }))
		h.fsys.Add(faultfs.Rule{Kind: faultfs.Write, Entered: entered, Block: proceed, Match: func(op faultfs.Op) bool {
			return op.Name == commitLogPath && op.Len > medium
		}})
		writes := 0
		for ; ; writes++ {
			h.settle()
			if len(entered) == 0 {
				h.pause(erasureTime)
			}
			if len(entered) == 0 {
				break
			}
			<-entered
			h.append(h.compacted, small)
			proceed <- struct{}{}
		}
		if writes < 2 {
			t.Errorf("the erasure took only %d writes", writes)
		}
		h.wantErased(secrets)
		h.relyOnCommitLog(h.compacted)
	})
}

func TestErasureWritesEachBlockOnceAndThenRests(t *testing.T) {
	runHistory(t, 1, nil, func(h *history) {
		h.secrets(h.plain)
		h.unchecked.Store(true)
		h.fsys.Record()
		for range 150 {
			h.append(h.plain, small)
			h.retain(h.plain, 0)
			h.pause(time.Second)
		}
		h.wait(erasureTime)
		written := func() (total uint64) {
			for _, op := range h.fsys.Transcript() {
				if op.Kind == faultfs.Write && op.Name == commitLogPath && op.Off >= 2*block {
					total += uint64(op.Len)
				}
			}
			return total
		}
		if frames := h.set.CommitStats().CommitLog.Bytes; written() > 2*frames {
			t.Errorf("%d bytes were written for frames of %d bytes", written(), frames)
		}
		h.fsys.Record()
		before := len(h.fsys.Transcript())
		h.wait(time.Hour)
		for _, op := range h.fsys.Transcript()[before:] {
			if op.Kind.Changes() {
				t.Fatalf("an idle directory calls %v", op)
			}
		}
	})
}

func TestCommitLogThatCannotBeErasedIsRemoved(t *testing.T) {
	runHistory(t, 1, nil, func(h *history) {
		secrets := h.secrets(h.plain)
		h.delete(h.plain)
		h.fsys.Add(faultfs.Rule{Kind: faultfs.Write, Err: syscall.EIO, Short: 100, Match: func(op faultfs.Op) bool {
			return op.Name == commitLogPath && op.Off >= 2*block
		}})
		h.cutAtEveryCall()
		h.wait(erasureTime)
		h.wantErased(secrets)
		h.append(h.compacted, small)
	})
}

func TestTrimmedRecordsLeaveTheirSegment(t *testing.T) {
	runHistory(t, 1, nil, func(h *history) {
		r := h.replicated
		for range 2 { // one of the two aborts
			h.transact(r)
			h.serial += 1 - h.serial%2
		}
		h.append(r, medium, small)
		trimmed := r.kept
		for range 2 {
			h.transact(r)
			h.serial += h.serial % 2
		}
		start := trimmed[len(trimmed)-1].offset + 1
		h.deleteRecords(r, r.log.EndOffset()-start)
		h.cutAtEveryCall()
		h.dropTrimmed(r)
		h.wait(erasureTime)
		if paths := h.copies(h.disk, "/d2", trimmed); len(paths) > 0 {
			t.Errorf("the trimmed records are still in %v", paths)
		}
		if s, found, err := r.log.Trimmed(); found || err != nil {
			t.Errorf("segment %+v still counts as trimmed, error %v", s, err)
		}
		h.stopAndStart()
		h.truncate(r, math.MaxInt32)
		if r.log.StartOffset() != start || r.log.EndOffset() != start {
			t.Errorf("a truncation to %d has left the offsets [%d, %d)", start, r.log.StartOffset(), r.log.EndOffset())
		}
		h.append(r, small)
	})
}
