package logdir_test

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"gregor/internal/testkit/shorttest"
	"gregor/log/internal/commitlog"
	"gregor/log/logdir"
	"gregor/log/vfs"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

const commitLogPath = "/d1/" + commitLogName

// overwrite changes the commit log on the disk of a cut.
func (h *history) overwrite(c powerCut, at int, b []byte) {
	h.t.Helper()
	f, err := c.disk.Open(commitLogPath)
	h.must(err)
	_, err = f.WriteAt(b, int64(at))
	h.must(errors.Join(err, f.Sync(), f.Close()))
}

// writeFrames fills the commit log of /d1, and returns the file and the position of its last frame. The promises are
// those from before that frame.
func (h *history) writeFrames() (file []byte, last int, promises []promise) {
	h.relyOnCommitLog(h.plain, h.compacted)
	h.append(h.plain, medium)
	h.append(h.compacted, small)
	promises = h.cut(crashfs.LoseAll()).promises
	before, err := vfs.ReadFile(h.disk, commitLogPath, 2*smallCommitLog)
	h.must(err)
	h.append(h.plain, medium)
	promises[0].kept = h.plain.kept
	file, err = vfs.ReadFile(h.disk, commitLogPath, 2*smallCommitLog)
	h.must(err)
	for bytes.Equal(file[last:last+block], before[last:last+block]) {
		last += block
	}
	return bytes.TrimRight(file, "\x00"), last, promises
}

func TestDamageInEachBlockOfTheCommitLog(t *testing.T) {
	runHistory(t, 1, nil, func(h *history) {
		file, last, earlier := h.writeFrames()
		for at := 0; at < len(file)+2*block; at += block * shorttest.Pick(1, 3) {
			for name, damage := range map[string]func(powerCut){
				"zeros":      func(c powerCut) { h.overwrite(c, at, make([]byte, block)) },
				"first byte": func(c powerCut) { h.overwrite(c, at, []byte{flipped(file, at)}) },
				"byte 30":    func(c powerCut) { h.overwrite(c, at+30, []byte{flipped(file, at+30)}) },
				"byte 200":   func(c powerCut) { h.overwrite(c, at+200, []byte{flipped(file, at+200)}) },
			} {
				c := h.cut(crashfs.LoseAll())
				c.when = fmt.Sprintf("with %s of block %d changed", name, at/block)
				damage(c)
				switch {
				case at < 2*block || at >= len(file): // one of the headers, or unused
					h.verify(c)
				case at >= last: // it cannot be told from a torn write
					c.promises = earlier
					h.verify(c)
				default:
					h.expectReport(c)
				}
			}
		}
	})
}

func flipped(file []byte, at int) byte {
	if at >= len(file) {
		return 1
	}
	return file[at] ^ 1
}

// expectReport expects that a start names every offset that a damaged commit log has lost, also if the file has been
// renamed, and if it has then been replayed without a start.
func (h *history) expectReport(c powerCut) {
	h.t.Helper()
	err := logdir.Replay(c.disk, h.options.Dirs, nil)
	if err == nil { // the segments have proved to hold the damaged frame
		h.verify(c)
		return
	}
	if !errors.Is(err, commitlog.ErrDamaged) || !strings.Contains(err.Error(), "gregor repair") {
		h.t.Fatalf("%s: the error of a replay without a start is %v", c.when, err)
	}
	reported := h.mayReportLoss(c)
	h.verify(reported, reported)
	if _, err := reported.disk.Stat("/d1/" + commitlog.StaleName); err != nil {
		h.t.Errorf("%s: the damaged file is not set aside: %v", c.when, err)
	}
	h.must(c.disk.Rename(commitLogPath, "/d1/"+commitlog.DamagedName))
	replayed := h.mayReportLoss(c)
	h.must(logdir.Replay(replayed.disk, h.options.Dirs, nil))
	replayed.disk = replayed.disk.CrashClone(h.dice, crashfs.LoseAll())
	c = h.mayReportLoss(c)
	h.verify(c, replayed)
	if _, err := c.disk.Stat("/d1/" + commitlog.StaleName); err != nil {
		h.t.Errorf("%s: the damaged file is not kept: %v", c.when, err)
	}
}

func TestCommitLogWithoutHeadersOrItsEndIsReported(t *testing.T) {
	runHistory(t, 1, nil, func(h *history) {
		_, last, _ := h.writeFrames()
		c := h.cut(crashfs.LoseAll())
		h.overwrite(c, 0, make([]byte, 2*block))
		h.expectReport(c)
		for _, size := range []int{0, last} {
			c = h.cut(crashfs.LoseAll())
			f, err := c.disk.Open(commitLogPath)
			h.must(err)
			h.must(errors.Join(f.Truncate(int64(size)), f.Close()))
			h.expectReport(c)
		}
	})
}

// A disk writes sectors, which are smaller than the pages of crashfs. The history goes on behind the torn frame.
func TestTornEndOfTheCommitLog(t *testing.T) {
	const sector = 512
	for _, lost := range []int{0, 1, 8, 18} {
		runHistory(t, 1, nil, func(h *history) {
			_, last, earlier := h.writeFrames()
			c := h.cut(crashfs.LoseAll())
			c.promises = earlier
			h.overwrite(c, last+lost*sector, make([]byte, sector))
			end := h.plain.log.EndOffset()
			if h.goOnAfter(c); h.plain.log.EndOffset() != end-1 {
				t.Errorf("without sector %d the log ends at %d, want %d", lost, h.plain.log.EndOffset(), end-1)
			}
			h.cutAtEveryCall()
			h.relyOnCommitLog(h.plain)
			h.append(h.plain, medium)
		})
	}
}

func TestReplayWithoutCheckpoints(t *testing.T) {
	runHistory(t, 1, nil, func(h *history) {
		h.relyOnCommitLog(h.all...)
		h.wait(logdir.DefaultCheckpointInterval)
		for _, r := range h.all {
			h.roll(r)
		}
		h.truncate(h.plain, 1)
		h.relyOnCommitLog(h.all...)
		c := h.cut(crashfs.LoseAll())
		for _, dir := range h.options.Dirs {
			h.must(errors.Join(c.disk.Remove(dir+"/recovery-point-offset-checkpoint"), c.disk.SyncDir(dir)))
		}
		h.must(h.start(c, true))
	})
}

func TestTornFrameProvesThatTheOneBeforeWasDurable(t *testing.T) {
	runHistory(t, 1, nil, func(h *history) {
		file, last, _ := h.writeFrames()
		c := h.cut(crashfs.LoseAll())
		for _, at := range []int{last - block + 100, last + 100} {
			h.overwrite(c, at, []byte{flipped(file, at)})
		}
		h.expectReport(c)
	})
}

// mayReportLoss returns a copy of c in which the partitions of /d1 may lack the records that they name.
func (h *history) mayReportLoss(c powerCut) powerCut {
	c.disk, c.promises = c.disk.CrashClone(h.dice, crashfs.KeepAll()), slices.Clone(c.promises)
	for i, r := range h.all {
		c.promises[i].mayReportLoss = h.dirOf(r) == "/d1"
	}
	return c
}

func TestDeletedCommitLogIsReported(t *testing.T) {
	runHistory(t, 1, nil, func(h *history) {
		h.writeFrames()
		c := h.mayReportLoss(h.cut(crashfs.LoseAll()))
		h.must(errors.Join(c.disk.Remove(commitLogPath), c.disk.SyncDir("/d1")))
		h.must(h.start(c, true))
	})
}

func TestReplayWithoutAStartNoticesADeletedCommitLog(t *testing.T) {
	runHistory(t, 1, nil, func(h *history) {
		h.writeFrames()
		c := h.mayReportLoss(h.cut(crashfs.LoseAll()))
		h.must(c.disk.Remove(commitLogPath))
		_, listed := logdir.Unreplayed(c.disk, "/d1")
		for _, err := range []error{listed, logdir.Replay(c.disk, h.options.Dirs, nil)} {
			if err == nil || !strings.Contains(err.Error(), "the file is missing") {
				t.Fatalf("the error is %v", err)
			}
		}
		f, err := c.disk.Create("/d1/" + commitlog.DamagedName)
		h.must(err)
		_, listed = logdir.Unreplayed(c.disk, "/d1")
		h.must(errors.Join(f.Close(), listed, logdir.Replay(c.disk, h.options.Dirs, nil)))
		h.verify(c)
	})
}

func TestUnreadableCommitLogIsReportedOnceRenamed(t *testing.T) {
	runHistory(t, 1, nil, func(h *history) {
		h.writeFrames()
		c := h.mayReportLoss(h.cut(crashfs.LoseAll()))
		h.must(c.disk.Rename(commitLogPath, "/d1/"+commitlog.DamagedName))
		failing := faultfs.New(c.disk)
		failing.Add(faultfs.Rule{Kind: faultfs.Read, Path: commitlog.DamagedName, Err: syscall.EIO})
		set, err := h.openOn(failing)
		h.must(err)
		h.must(set.Close())
		h.verify(c)
	})
}

func TestDeletedCommitLogIsReportedByALogThatOpensLater(t *testing.T) {
	runHistory(t, 1, nil, func(h *history) {
		h.writeFrames()
		c := h.mayReportLoss(h.cut(crashfs.LoseAll()))
		h.must(c.disk.Remove(commitLogPath))
		failing := faultfs.New(c.disk)
		failing.Add(faultfs.Rule{Path: plainSegments, Err: syscall.EIO})
		set, err := h.openOn(failing)
		h.must(err)
		h.must(set.Close())
		h.verify(c)
	})
}

func TestOutdatedCommitLogIsReported(t *testing.T) {
	for _, restart := range []bool{false, true} {
		runHistory(t, 1, nil, func(h *history) {
			h.writeFrames()
			old, err := vfs.ReadFile(h.disk, commitLogPath, 2*smallCommitLog)
			h.must(err)
			if restart {
				h.must(h.set.Close())
				h.open()
			}
			h.relyOnCommitLog(h.plain)
			if !restart { // the kernel writes the sync points back
				h.wait(time.Second)
				f, err := h.disk.Open("/d1/" + syncPointsName)
				h.must(err)
				h.must(errors.Join(f.Sync(), f.Close()))
			}
			c := h.cut(crashfs.LoseAll())
			h.overwrite(c, 0, old)
			h.expectReport(c)
		})
	}
}

func TestSegmentsProveADamagedFrameHarmlessAfterAKill(t *testing.T) {
	runHistory(t, 1, nil, func(h *history) {
		file, last, _ := h.writeFrames()
		h.wait(time.Second)
		for _, at := range []int{last - block + 150, last + 150} {
			c := h.cut(crashfs.KeepAll())
			h.overwrite(c, at, []byte{flipped(file, at)})
			h.must(h.start(c, true))
		}
	})
}
