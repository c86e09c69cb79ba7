package logdir_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"gregor/internal/testkit/seedtest"
	"gregor/log/logdir"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// Each script begins with records that only the commit log keeps durable, and ends with new ones in their place.
func TestPowerCutAtEveryCall(t *testing.T) {
	for name, script := range map[string]func(*history, *replica){
		"mixed sizes": func(h *history, r *replica) {
			h.append(r, large, small)
			h.append(r, small, large, medium)
			h.append(r, medium, medium, medium, medium, medium, medium, medium, medium, small)
		},
		"deferred":     func(h *history, r *replica) { h.appendTogether([]*replica{h.other, r}, small, large, small) },
		"transactions": func(h *history, r *replica) { h.transact(r); h.append(r, small); h.transact(r) },
		"follower":     func(h *history, r *replica) { h.replicate(r, 3); h.wait(logdir.DefaultHighWatermarkInterval) },
		"roll":         (*history).roll,
		"new epoch":    (*history).newEpoch,
		"truncate":     func(h *history, r *replica) { h.append(r, small, small); h.truncate(r, 2) },
		"truncate all": func(h *history, r *replica) { h.truncate(r, r.log.EndOffset()) },
		"start over":   func(h *history, r *replica) { h.startOver(r, 0) },
		"rebuild":      (*history).rebuild,
		"compact": func(h *history, _ *replica) {
			r := h.compacted
			h.append(r, small, small, small)
			h.roll(r)
			h.relyOnCommitLog(r)
			before := len(r.kept)
			if h.compact(r); len(r.kept) >= before {
				h.t.Error("nothing was compacted")
			}
			h.relyOnCommitLog(r)
		},
		"delete records": func(h *history, r *replica) { h.append(r, small, small); h.deleteRecords(r, 1) },
		"retention":      func(h *history, r *replica) { h.roll(r); h.relyOnCommitLog(r); h.retain(r, 1); h.retain(r, 0) },
		"same topic id":  func(h *history, r *replica) { h.delete(r); h.create(r, 1) },
		"other topic id": func(h *history, r *replica) { h.delete(r); h.create(r, 2) },
		"created after a kill": func(h *history, r *replica) {
			h.delete(r)
			h.kill()
			h.create(r, 1)
		},
		"there and back": func(h *history, r *replica) {
			h.move(r)
			h.truncate(r, r.log.EndOffset())
			h.relyOnCommitLog(r)
			h.move(r)
		},
		"flush.messages": func(h *history, _ *replica) {
			h.relyOnCommitLog(h.other)
			h.setLazy(h.other, true)
			h.append(h.other, small, small)
			h.setLazy(h.other, false)
			h.relyOnCommitLog(h.other)
		},
		"checkpoint": func(h *history, _ *replica) { h.wait(logdir.DefaultCheckpointInterval) },
		"kill":       func(h *history, _ *replica) { h.kill() },
		"clean stop": func(h *history, _ *replica) { h.stopAndStart() },
	} {
		t.Run(name, func(t *testing.T) {
			runHistory(t, 1, nil, func(h *history) {
				h.relyOnCommitLog(h.replicated)
				h.cutAtEveryCall()
				script(h, h.replicated)
				h.relyOnCommitLog(h.replicated)
			})
		})
	}
}

// A topic that is no longer compacted keeps its gaps, and its followers copy them.
func TestPowerCutWithGapsInALogThatIsNotCompacted(t *testing.T) {
	for name, script := range map[string]func(*history, *replica){
		"follow":     func(h *history, r *replica) { h.replicate(r, 2); h.roll(r) },
		"rebuild":    (*history).rebuild,
		"truncate":   func(h *history, r *replica) { h.truncate(r, 2) },
		"start over": func(h *history, r *replica) { h.startOver(r, r.log.EndOffset()-2) },
		"log start":  func(h *history, r *replica) { h.deleteRecords(r, 2); h.truncate(r, 2) },
		"move":       (*history).move,
	} {
		for kind, size := range map[string]int64{"commit log": smallCommitLog, "no commit log": -1} {
			t.Run(name+"/"+kind, func(t *testing.T) {
				runHistory(t, 1, func(o *logdir.Options) { o.CommitLogBytes = size }, func(h *history) {
					r := h.replicated
					h.replicate(r, 3)
					h.must(r.log.Flush())
					h.must(h.set.Checkpoint())
					h.cutAtEveryCall()
					script(h, r)
					h.replicate(r, 2)
					h.replicate(r, 2)
				})
			})
		}
	}
}

// cutsWhileSyncsHang runs write while nothing becomes durable, and returns power cuts after it.
func (h *history) cutsWhileSyncsHang(write func()) (cuts []powerCut) {
	h.hold(faultfs.Rule{Kind: faultfs.Sync, Path: "*.log"})
	h.hold(faultfs.Rule{Kind: faultfs.Write, Path: commitLogName})
	h.hurried = true
	write()
	for range 40 {
		cuts = append(cuts, h.cut(crashfs.Random()))
	}
	return cuts
}

// The retry of a producer would be acknowledged as a duplicate of the records in the hole.
func TestPowerCutAtARollLeavesNoHoleInACompactedLog(t *testing.T) {
	runHistory(t, 1, nil, func(h *history) {
		h.append(h.compacted, small)
		h.verify(h.cutsWhileSyncsHang(func() {
			h.append(h.compacted, small)
			h.roll(h.compacted)
		})...)
	})
}

// A topic that does not sync can have a durable log start above all that is left of its segments.
func TestPowerCutBelowTheLogStartOfAnUnsyncedTopic(t *testing.T) {
	runHistory(t, 1, nil, func(h *history) {
		r := h.plain
		h.append(r, small)
		h.wait(logdir.DefaultCheckpointInterval)
		h.setLazy(r, true)
		h.replayCuts = 10
		h.verify(h.cutsWhileSyncsHang(func() {
			h.append(r, small)
			h.roll(r)
			h.append(r, medium, medium)
			h.locked(func() { r.remove(everything) })
			h.must(errors.Join(r.log.MoveStart(r.log.EndOffset()), h.set.CheckpointStarts()))
		})...)
	})
}

// The power is cut around each of the rounds that begin another 64 blocks, which is when the file is freed or grows.
func TestPowerCutWhileTheCommitLogWrapsAndGrows(t *testing.T) {
	for _, limit := range []int64{smallCommitLog, 2 * smallCommitLog} {
		t.Run(fmt.Sprint(limit), func(t *testing.T) {
			runHistory(t, 1, func(o *logdir.Options) { o.CommitLogBytes = limit }, func(h *history) {
				h.relyOnCommitLog(h.plain, h.compacted)
				h.cutAtEveryCall()
				stats := func() (blocks int, size int64) {
					s := h.set.CommitStats().CommitLog
					return int(s.Bytes / block), s.Size
				}
				for range limit/(64*block) + 1 {
					written, _ := stats()
					h.churn(h.plain, 62-written%64)
					h.append(h.compacted, small)
					h.append(h.plain, small)
					h.append(h.compacted, small)
					h.append(h.plain, small)
				}
				h.relyOnCommitLog(h.plain, h.compacted)
				if written, size := stats(); int64(written)*block <= size || size < limit || size > limit+2*block {
					t.Errorf("%d blocks were written to a file of %d bytes", written, size)
				}
			})
		})
	}
}

func TestPowerCutWhileLargeFramesGrowTheCommitLog(t *testing.T) {
	runHistory(t, 1, func(o *logdir.Options) { o.CommitLogBytes = 2 * smallCommitLog }, func(h *history) {
		h.relyOnCommitLog(h.plain, h.compacted)
		h.fsys.Record()
		h.cutAtEveryCall()
		for h.set.CommitStats().CommitLog.Bytes < smallCommitLog {
			h.appendTogether([]*replica{h.plain, h.compacted}, 30<<10, 30<<10)
		}
		if !slices.ContainsFunc(h.fsys.Transcript(), func(op faultfs.Op) bool { return op.Kind == faultfs.Preallocate }) {
			t.Error("no space was allocated")
		}
	})
}

func TestPowerCutAtEveryCallOfTheReplay(t *testing.T) {
	runHistory(t, 1, nil, func(h *history) {
		h.relyOnCommitLog(h.all...)
		h.replayCuts = 1
		h.truncate(h.plain, 1)
		h.append(h.plain, small)
		h.transact(h.other)
		h.appendToAll(medium)
		h.relyOnCommitLog(h.plain)
	})
}

func TestPowerCutsInRandomHistories(t *testing.T) {
	for seed := range seedtest.RangeShort(t, 2, 1) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			options := func(o *logdir.Options) {
				if seed%2 == 1 {
					o.FileLimit = 8 // two of the four logs are open at a time
				}
				o.CommitLogBytes *= 1 + int64(seed/2%2)
			}
			runHistoryOn(t, seed%4 != 0, seed, options, func(h *history) {
				h.cutAtEveryCall()
				h.replayCuts = 200
				for range 3 {
					h.create(h.replicated, 1)
					h.relyOnCommitLog(h.replicated)
					for range 20 {
						h.randomStep()
					}
					h.hurried = false
				}
			})
		})
	}
}

func (h *history) randomStep() {
	r := h.all[h.random.IntN(len(h.all))]
	h.hurried = h.random.IntN(3) == 0
	size := func() int { return []int{small, small, small, small, small, medium, medium, large}[h.random.IntN(8)] }
	switch n := h.random.IntN(39); {
	case !r.mustExist:
		h.create(r, byte(1+n%2))
	case n < 2:
		h.truncate(r, 1+h.random.Int64N(3))
	case n == 2:
		h.startOver(r, []int64{0, r.log.StartOffset(), r.log.EndOffset() + 5}[h.random.IntN(3)])
	case n == 3:
		h.rebuild(r)
	case n == 4:
		h.compact(h.compacted)
	case n == 5:
		h.deleteRecords(r, h.random.Int64N(3))
		if h.serial%2 == 0 {
			h.dropTrimmed(r)
		}
	case n == 6:
		h.retain(r, h.random.Int64N(2))
	case n == 7:
		h.delete(r)
	case n == 8:
		h.move(r)
	case n == 9 && r != h.replicated && r != h.compacted:
		h.setLazy(r, !r.lazy)
	case n == 10:
		h.wait(logdir.DefaultCheckpointInterval)
	case n == 11:
		h.wait(logdir.DefaultHighWatermarkInterval)
	case n == 12:
		h.kill()
	case n == 13:
		h.stopAndStart()
	case n == 14:
		h.cutWhileAppending()
	case n == 15:
		h.newEpoch(r)
	case n < 18:
		h.roll(r)
	case n < 20 && r != h.compacted:
		h.transact(r)
	case n < 22:
		h.replicate(r, 1+h.random.Int64N(3))
	case n == 22:
		h.churn(r, 60)
	case n < 26:
		h.appendApart(h.all, small, small, medium, small)
	case n < 30:
		h.appendToAll(small)
		h.appendTogether(h.all, small, medium)
	case n < 32:
		h.step("save the hints of "+r.tp.String(), r.log.SaveHints)
	case n == 32:
		h.copyBacklog(r)
	default:
		h.append(r, size(), size())
	}
}
