package logdir_test

import (
	"errors"
	"syscall"
	"testing"

	"gregor/log/batch"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

const plainSegments = "/d1/plain-0/*.log"

func TestFailedWriteToTheCommitLogAcknowledgesNothing(t *testing.T) {
	runHistory(t, 1, nil, func(h *history) {
		h.relyOnCommitLog(h.plain)
		h.fsys.Add(faultfs.Rule{Kind: faultfs.Write, Match: onCommitLog, Err: syscall.EIO, Times: 1})
		release := h.hold(faultfs.Rule{Kind: faultfs.Sync, Path: plainSegments})
		h.step("append", func() { h.produce(h.plain, small, batch.Options{}) })
		h.appendStep("release", release)
	})
}

// goOnWithOldFrames continues after a cut while an offline partition keeps the start from freeing the commit log. The
// first frame must be one of h.compacted.
func (h *history) goOnWithOldFrames(c powerCut) {
	h.t.Helper()
	h.releaseAll()
	h.set.Abandon()
	h.locked(func() {
		for i, r := range h.all {
			r.promise, r.log = c.promises[i], nil
		}
	})
	h.useDisk(c.disk)
	h.fsys.Add(faultfs.Rule{Path: "/d1/compacted-0/*.log", Err: syscall.EIO})
	h.faulty = true
	h.open()
	h.faulty = false
	if h.usable(h.compacted) {
		h.t.Fatal("the log has opened")
	}
}

// A small append reaches the commit log before the large one ahead of it is synced. It is not acknowledged, and after a
// power cut it must not attach itself to another large append.
func TestSmallAppendBehindALostLargeOne(t *testing.T) {
	runHistory(t, 1, nil, func(h *history) {
		h.relyOnCommitLog(h.compacted, h.plain)
		h.hold(faultfs.Rule{Kind: faultfs.Sync, Path: plainSegments})
		before := h.set.CommitStats().CommitLog.Writes
		for _, size := range []int{large, small} {
			h.step("append", func() { h.produce(h.plain, size, batch.Options{}) })
		}
		if h.set.CommitStats().CommitLog.Writes != before+1 {
			t.Fatal("the small append is not in the commit log")
		}
		h.goOnWithOldFrames(h.cut(crashfs.LoseAll()))
		h.append(h.plain, large)
	})
}

// The power is cut when a deletion is durable and the records of the partition are not void yet.
func TestPartitionIsCreatedOverOldRecordsInTheCommitLog(t *testing.T) {
	runHistory(t, 1, nil, func(h *history) {
		h.relyOnCommitLog(h.compacted, h.plain)
		c := h.cut(crashfs.LoseAll())
		h.must(errors.Join(c.disk.RemoveAll("/d1/plain-0"), c.disk.SyncDir("/d1")))
		c.promises[0] = promise{}
		h.goOnWithOldFrames(c)
		if h.create(h.plain, 1); h.dirOf(h.plain) != "/d1" {
			t.Fatal("the partition is in another directory")
		}
	})
}

// Compaction leaves the first batch of a segment, so the second would continue it. No recovery point rules that out.
func TestCompactedRecordsStayGoneWithoutCheckpoints(t *testing.T) {
	runHistory(t, 1, nil, func(h *history) {
		h.relyOnCommitLog(h.plain)
		r := h.compacted
		config := r.config()
		config.SegmentBytes = 4 * small // two batches
		r.log.SetConfig(config)
		h.append(r, small)
		for range 4 {
			h.append(r, small)
			h.serial++ // the next has the same key
		}
		if h.compact(r); len(r.kept) != 3 || r.kept[0].offset != 0 {
			t.Fatalf("compaction has left %d batches from offset %d", len(r.kept), r.kept[0].offset)
		}
		c := h.cut(crashfs.LoseAll())
		h.must(c.disk.Remove("/d1/recovery-point-offset-checkpoint"))
		h.verify(c)
	})
}
