package logdir_test

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"gregor/internal/testkit/shorttest"
	"gregor/log/batch"
	"gregor/log/logdir"
	"gregor/log/vfs"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// forEachCall runs test for the first call that selects takes, then for the second, until a run has no such call. test
// gets the Match of its rule, which is true for that call, and with lasting for all later changes.
func forEachCall(t *testing.T, selects func(faultfs.Op) bool, lasting bool, test func(*history, func(faultfs.Op) bool)) {
	var calls atomic.Int64
	n := int64(0)
	for ; calls.Load() >= n && !t.Failed(); n += int64(shorttest.Stride()) {
		calls.Store(0)
		runHistory(t, 1, nil, func(h *history) {
			h.unchecked.Store(true)
			test(h, func(op faultfs.Op) bool {
				if !selects(op) {
					return false
				}
				call := calls.Add(1) - 1
				if call == n {
					h.t.Logf("call %d is %s", n, op)
					h.unchecked.Store(false)
				}
				return call == n || lasting && call > n && op.Kind.Changes()
			})
		})
	}
	if n < 5 {
		t.Errorf("only %d calls", n)
	}
}

func onCommitLog(op faultfs.Op) bool { return strings.HasPrefix(op.Name, "/d1/"+commitLogName) }

// loseWrites has a failed sync do what it does on Linux.
func (h *history) loseWrites(match func(faultfs.Op) bool, evict bool) func(faultfs.Op) bool {
	disk := h.disk
	return func(op faultfs.Op) bool {
		fails := match(op)
		if fails && op.Kind == faultfs.Sync {
			_ = disk.LoseWrites(op.Name, evict) // the file may have been renamed
		}
		return fails
	}
}

// recover ends the faults with a kill, and expects everything to work again.
func (h *history) recover(heal func()) {
	h.t.Helper()
	h.set.Abandon()
	heal()
	h.faulty = false
	h.kill()
	for _, r := range h.all {
		if !r.mustExist {
			h.create(r, 1)
		}
	}
	h.appendToAll(small)
}

// From its creation to its removal, each call to the commit log fails, alone or with all that follow.
func TestCommitLogFailsAtEachCall(t *testing.T) {
	for _, fault := range []struct {
		err            error
		lasting, evict bool
	}{{syscall.EIO, false, false}, {syscall.ENOSPC, true, true}} {
		t.Run(fmt.Sprint(fault), func(t *testing.T) {
			forEachCall(t, onCommitLog, fault.lasting, func(h *history, match func(faultfs.Op) bool) {
				heal := h.fsys.Add(faultfs.Rule{Match: h.loseWrites(match, fault.evict), Err: fault.err, Short: 50})
				h.append(h.plain, small)
				h.append(h.plain, small, small)
				h.append(h.compacted, medium)
				h.must(errors.Join(h.plain.log.Err(), h.compacted.log.Err())) // writers never fail because of it
				h.faulty = true
				h.truncate(h.plain, 2)
				h.append(h.plain, small)
				h.wait(logdir.DefaultCheckpointInterval)
				h.append(h.plain, small)
				h.kill()
				h.append(h.plain, small)
				h.step("stop", func() { _ = h.set.Close() }) // it may fail
				h.recover(heal)
			})
		})
	}
}

// Each call to a segment fails while the commit log has the only durable copy of its last records.
func TestSegmentFailsAtEachCall(t *testing.T) {
	onSegment := func(op faultfs.Op) bool {
		return strings.HasPrefix(op.Name, "/d1/plain-0/") && filepath.Ext(op.Name) == ".log" && op.Kind.Changes()
	}
	for _, cause := range []error{syscall.EIO, syscall.ENOSPC} {
		for _, evict := range []bool{false, true} {
			t.Run(fmt.Sprint(cause, " ", evict), func(t *testing.T) {
				forEachCall(t, onSegment, false, func(h *history, match func(faultfs.Op) bool) {
					h.relyOnCommitLog(h.plain, h.compacted)
					h.faulty = true
					heal := h.fsys.Add(faultfs.Rule{Match: h.loseWrites(match, evict), Err: cause, Short: 50})
					h.append(h.plain, medium) // a later append writes only its last page again
					h.wait(logdir.DefaultCheckpointInterval + 2*time.Second)
					h.append(h.plain, medium)
					h.roll(h.plain)
					h.wait(2 * time.Second)
					h.append(h.plain, medium)
					h.truncate(h.plain, 1)
					h.wait(logdir.DefaultCheckpointInterval)
					if cause == syscall.ENOSPC && !h.usable(h.plain) {
						h.must(errors.New("the log has not been opened again"))
					}
					h.append(h.plain, medium)
					h.step("stop", func() { _ = h.set.Close() }) // it may fail
					h.recover(heal)
					h.stopAndStart()
				})
			})
		}
	}
}

// The process is killed at each call. The next one finds what is only in the page cache, truncates, and loses power.
func TestKillAtEachCall(t *testing.T) {
	changes := func(op faultfs.Op) bool { return op.Kind.Changes() && !strings.Contains(op.Name, "checkpoint") }
	for name, script := range map[string]func(*history){
		"truncate": func(h *history) { h.truncate(h.plain, 1) },
		"delete":   func(h *history) { h.delete(h.plain); h.create(h.plain, 1) },
		"move":     func(h *history) { h.move(h.plain) },
		"stop":     func(h *history) { _ = h.set.Close() }, // it fails
	} {
		t.Run(name, func(t *testing.T) {
			forEachCall(t, changes, true, func(h *history, match func(faultfs.Op) bool) {
				// It would make everything durable at the start.
				h.fsys.Add(faultfs.Rule{Kind: faultfs.SyncAll, Err: vfs.ErrUnsupported})
				h.append(h.plain, small)
				h.wait(logdir.DefaultCheckpointInterval) // the truncation is to the recovery point
				h.relyOnCommitLog(h.plain)
				h.faulty = true
				dead := false
				heal := h.fsys.Add(faultfs.Rule{Err: syscall.EIO, Match: func(op faultfs.Op) bool {
					dead = dead || match(op)
					return dead && op.Kind.Changes()
				}})
				script(h)
				h.recover(heal)
				h.truncate(h.plain, h.plain.log.EndOffset())
			})
		})
	}
}

// hold blocks the calls of a rule, until release is called or the history ends.
func (h *history) hold(rule faultfs.Rule) (release func()) {
	gate := make(chan struct{})
	rule.Block = gate
	remove := h.fsys.Add(rule)
	release = sync.OnceFunc(func() {
		remove()
		close(gate)
	})
	h.releases = append(h.releases, release)
	return release
}

func (h *history) releaseAll() {
	for _, release := range h.releases {
		release()
	}
}

func TestNothingIsAcknowledgedWhileTheCommitLogHangs(t *testing.T) {
	runHistory(t, 1, nil, func(h *history) {
		h.relyOnCommitLog(h.plain, h.other)
		h.cutAtEveryCall()
		before := h.plain.log.EndOffset()
		release := h.hold(faultfs.Rule{Kind: faultfs.Sync, Match: onCommitLog})
		for range 2 {
			h.step("append", func() { h.produce(h.plain, small, batch.Options{}) })
		}
		if got := h.plain.log.HighWatermark(); got != before {
			t.Errorf("the high watermark has moved from %d to %d", before, got)
		}
		h.step("append in /d2", func() { h.produce(h.other, small, batch.Options{}) })
		if h.other.log.HighWatermark() != h.other.log.EndOffset() {
			t.Error("another directory waits too")
		}
		// The records that wait for the commit log are cut off before they get there.
		time.AfterFunc(time.Second, release)
		h.truncate(h.plain, 2)
		h.relyOnCommitLog(h.plain)
	})
}

// A segment whose sync hangs keeps the commit log from being freed, until it is full.
func TestFullCommitLogFailsNoWriter(t *testing.T) {
	runHistory(t, 1, nil, func(h *history) {
		h.relyOnCommitLog(h.plain, h.compacted)
		release := h.hold(faultfs.Rule{Kind: faultfs.Sync, Path: "/d1/compacted-0/*.log"})
		before := h.set.CommitStats().CommitLog.Bypassed
		h.churn(h.plain, 185)
		h.cutAtEveryCall()
		for i := 0; h.set.CommitStats().CommitLog.Bypassed < before+4; i++ {
			if h.append(h.plain, medium, small); i == 100 {
				t.Fatal("the commit log does not fill up")
			}
		}
		h.truncate(h.plain, 12)
		h.append(h.plain, small)
		if !h.needsCommitLog(h.compacted) {
			t.Error("the segment was synced")
		}
		h.step("release", release)
		h.relyOnCommitLog(h.plain)
	})
}

// The records of a partition that does not open stay in the commit log, whatever happens to the others meanwhile.
func TestOfflinePartitionKeepsItsRecordsInTheCommitLog(t *testing.T) {
	for name, end := range map[string]func(h *history, heal func()){
		"restart": (*history).recover,
		"reopen": func(h *history, heal func()) {
			heal()
			if h.wait(2 * time.Second); !h.usable(h.plain) {
				h.t.Fatal("the log has not been opened again")
			}
		},
		"delete": func(h *history, heal func()) {
			heal()
			h.faulty = false
			h.delete(h.plain)
			h.create(h.plain, 1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			runHistory(t, 1, nil, func(h *history) {
				h.relyOnCommitLog(h.plain, h.compacted)
				c := h.cut(crashfs.LoseAll())
				h.set.Abandon()
				h.useDisk(c.disk)
				h.faulty = true
				heal := h.fsys.Add(faultfs.Rule{Path: "/d1/plain-0/*.log", Err: syscall.EACCES})
				if h.open(); h.usable(h.plain) {
					t.Fatal("the log has opened")
				}
				h.churn(h.compacted, 300)
				h.wait(logdir.DefaultCheckpointInterval)
				h.truncate(h.compacted, 301)
				h.stopAndStart()
				h.append(h.compacted, small)
				h.kill()
				h.cutAtEveryCall()
				end(h, heal)
				h.wait(logdir.DefaultCheckpointInterval)
				h.relyOnCommitLog(h.plain, h.compacted)
			})
		})
	}
}
