package logdir_test

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"gregor/log"
	"gregor/log/batch"
	"gregor/log/internal/commitlog"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// holdFrames holds the next n writes to the commit log of /d1, and returns the functions that let each go on. Those
// whose bits are set in failing then fail.
func (h *history) holdFrames(n int, failing uint) (release []func()) {
	for i := range n {
		var taken atomic.Bool
		gate := make(chan struct{})
		rule := faultfs.Rule{Kind: faultfs.Write, Block: gate, Match: func(op faultfs.Op) bool {
			return op.Name == commitLogPath && op.Off >= 2*block && taken.CompareAndSwap(false, true)
		}}
		if failing&(1<<i) != 0 {
			rule.Err = syscall.EIO
		}
		h.fsys.Add(rule)
		release = append(release, sync.OnceFunc(func() { close(gate) }))
	}
	h.releases = append(h.releases, release...)
	return release
}

// startFrames appends one batch for each held frame, to the two logs of /d1 in turn, and returns the log of each.
func (h *history) startFrames(n int) (logs []*log.Log) {
	before := h.set.CommitStats().CommitLog.Writes
	for i := range n {
		r := []*replica{h.plain, h.compacted}[i%2]
		h.produce(r, small, batch.Options{})
		logs = append(logs, r.log)
		h.settle()
	}
	if began := h.set.CommitStats().CommitLog.Writes - before; began != uint64(n) {
		h.t.Fatalf("%d frames are in flight, want %d", began, n)
	}
	return logs
}

func (h *history) durableInFirstDir() int64 {
	return h.plain.log.DurableEnd() + h.compacted.log.DurableEnd()
}

// Only the frames before the first hole are acknowledged. After a power cut nothing is reported as lost, and the frames
// behind the hole do not return when a new one has filled it.
func TestEverySubsetOfTheFramesInFlight(t *testing.T) {
	const frames = 4
	for written := range uint(1 << frames) {
		t.Run(fmt.Sprintf("%04b", written), func(t *testing.T) {
			runHistoryOn(t, true, 1, nil, func(h *history) {
				h.relyOnCommitLog(h.plain, h.compacted)
				want := h.durableInFirstDir()
				release := h.holdFrames(frames, 0)
				h.startFrames(frames)
				for i := frames - 1; i >= 0; i-- {
					if written&(1<<i) != 0 {
						h.step(fmt.Sprint("write frame ", i), release[i])
					}
				}
				for i := 0; written&(1<<i) != 0; i++ {
					want++
				}
				if got := h.durableInFirstDir(); got != want {
					t.Errorf("%d records are acknowledged, want %d", got, want)
				}
				c := h.cut(crashfs.LoseAll())
				h.must(h.start(powerCut{c.disk.CrashClone(h.dice, crashfs.KeepAll()), c.when, c.promises}, true))
				h.releaseAll()
				h.goOnAfter(c)
				if got := h.durableInFirstDir(); got != want {
					t.Errorf("%d records are replayed, want %d", got, want)
				}
				for range frames {
					h.append(h.plain, small)
				}
			})
		})
	}
}

// A replay would end at the failed frame, so the later ones must be acknowledged by their segments.
func TestFailedFrameAmongThoseInFlight(t *testing.T) {
	const frames = 3
	for failing := uint(1); failing < 1<<frames; failing++ {
		runHistoryOn(t, true, 1, nil, func(h *history) {
			h.relyOnCommitLog(h.plain, h.compacted)
			want := h.durableInFirstDir() + frames
			release := h.holdFrames(frames, failing)
			h.startFrames(frames)
			syncSegments := h.hold(faultfs.Rule{Kind: faultfs.Sync, Path: "*.log"})
			for i := frames - 1; i >= 0; i-- {
				h.step(fmt.Sprintf("end frame %d of %03b", i, failing), release[i])
			}
			h.step("sync the segments", syncSegments)
			if got := h.durableInFirstDir(); got != want {
				t.Errorf("%d records are acknowledged, want %d", got, want)
			}
		})
	}
}

// A frame that was begun after the missing one was durable shows that it is a loss.
func TestLossBeforeFramesInFlightIsReported(t *testing.T) {
	runHistoryOn(t, true, 1, nil, func(h *history) {
		_, last, _ := h.writeFrames()
		release := h.holdFrames(2, 0)
		h.startFrames(2)
		h.step("write the second frame", release[1])
		c := h.cut(crashfs.LoseAll())
		h.overwrite(c, last, make([]byte, block))
		if _, err := commitlog.Read(c.disk, "/d1"); !errors.Is(err, commitlog.ErrDamaged) {
			t.Errorf("without the sync points the error is %v", err)
		}
		h.expectReport(c)
	})
}

// A pass overtakes a write that hangs. If its chunk were used again meanwhile, it would land on a later frame.
func TestChunkOfAHangingWriteIsNotUsedAgain(t *testing.T) {
	runHistoryOn(t, true, 1, nil, func(h *history) {
		h.relyOnCommitLog(h.plain, h.compacted)
		release := h.holdFrames(1, 0)
		h.hurried = true
		for range 2 {
			h.append(h.plain, 200<<10)
			h.pause(time.Second)
		}
		h.must(h.set.Sync(h.t.Context())) // passes go on
		h.hold(faultfs.Rule{Kind: faultfs.Sync, Path: "*.log"})
		h.append(h.plain, 200<<10)
		h.settle()
		h.hurried = false
		h.appendStep("release", release[0])
	})
}

// The void entries for one log include all others that are synced. One of those may get a record meanwhile.
func TestAppendBehindAVoidEntryInFlight(t *testing.T) {
	runHistoryOn(t, true, 1, nil, func(h *history) {
		h.relyOnCommitLog(h.plain, h.compacted)
		h.must(h.plain.log.Flush())
		release := h.holdFrames(1, 0)
		time.AfterFunc(time.Second, func() { h.produce(h.plain, small, batch.Options{}) })
		time.AfterFunc(2*time.Second, release[0])
		h.truncate(h.compacted, 1)
		h.truncate(h.plain, 1)
	})
}

// A follower appends a response at once, which may be more than a frame holds.
func TestPowerCutWhileAResponseFillsSeveralFrames(t *testing.T) {
	runHistoryOn(t, true, 1, nil, func(h *history) {
		r := h.plain
		h.relyOnCommitLog(r)
		var batches []*stored
		var records []byte
		for i := range int64(3) {
			batches = append(batches, h.build(r, r.log.EndOffset()+i, 100<<10, batch.Options{}))
			records = append(records, batches[i].bytes...)
		}
		before := h.set.CommitStats().CommitLog.Bytes
		h.cutAtEveryCall()
		h.appendStep("replicate", func() {
			h.write(r, func() error {
				return h.asFollower(r, func(f *log.Follower) error {
					_, err := f.Append(records, log.CopyOptions{})
					return err
				})
			}, batches...)
		})
		if written := h.set.CommitStats().CommitLog.Bytes - before; written < uint64(len(records)) {
			t.Errorf("the commit log got %d of %d bytes", written, len(records))
		}
	})
}
