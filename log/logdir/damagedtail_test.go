package logdir_test

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/testkit/shorttest"
	"gregor/log"
	"gregor/log/batch"
	"gregor/log/internal/manifest"
	"gregor/log/logdir"
	"gregor/log/vfs"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// The tests in this file damage the partition plain-0, mostly above its checkpointed recovery point.

func plainSegment(base int64) string { return fmt.Sprintf("/d1/plain-0/%020d.log", base) }

// fill appends a batch of each size, and returns their positions and that of the end.
func (h *history) fill(sizes ...int) []int {
	h.unchecked.Store(true)
	for _, size := range sizes {
		h.append(h.plain, size)
	}
	positions := []int{0}
	for i, s := range h.plain.kept {
		positions = append(positions, positions[i]+len(s.bytes))
	}
	return positions
}

// edit durably changes a file on the disk of a cut.
func (h *history) edit(c powerCut, path string, change func([]byte) []byte) {
	h.t.Helper()
	b, err := vfs.ReadFile(c.disk, path, 1<<30)
	h.must(err)
	f, err := c.disk.Open(path)
	h.must(err)
	b = change(b)
	_, err = f.WriteAt(b, 0)
	h.must(errors.Join(err, f.Truncate(int64(len(b))), f.Sync(), f.Close()))
}

func flipBit(at, bit int) func([]byte) []byte {
	return func(b []byte) []byte {
		b[at] ^= 1 << bit
		return b
	}
}

// expectMissing expects that exactly the offsets [from, to) are missing and reported, even if the start is interrupted,
// that no offset is used again, and that deleting the report accepts the loss. It returns the disk.
func (h *history) expectMissing(c powerCut, from, to int64) vfs.FS {
	h.t.Helper()
	c = h.mayReportLoss(c)
	h.must(h.start(c, true))
	for _, want := range []int{1, 0} {
		set, err := h.openOn(c.disk)
		h.must(err)
		p, _ := set.Get(h.plain.tp)
		losses, end := p.Log().Losses(), p.Log().EndOffset()
		h.must(set.Close())
		if len(losses) != want || want > 0 && (losses[0].From != from || losses[0].To != to) || end != h.plain.log.EndOffset() {
			h.t.Fatalf("the log ends at %d and reports %v, want %d reports of [%d, %d)", end, losses, want, from, to)
		}
		h.must(c.disk.RemoveAll("/d1/plain-0/" + log.LossFile))
	}
	return c.disk
}

// keptAside returns the contents of the files with the given suffix.
func (h *history) keptAside(disk vfs.FS, suffix string) (all []byte) {
	entries, err := disk.List("/d1/plain-0")
	h.must(err)
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), suffix) {
			b, err := vfs.ReadFile(disk, "/d1/plain-0/"+e.Name(), 1<<30)
			h.must(err)
			all = append(all, b...)
		}
	}
	return all
}

func TestWrongBitInSyncedBulkDataCostsOneBatch(t *testing.T) {
	runHistory(t, 1, nil, func(h *history) {
		at := h.fill(large, large, large)
		for i, s := range h.plain.kept {
			c := h.cut(crashfs.KeepAll())
			h.edit(c, plainSegment(0), flipBit(at[i]+1000, 0))
			disk := h.expectMissing(c, s.offset, s.offset+1)
			if !bytes.Equal(h.keptAside(disk, ".damaged"), flipBit(1000, 0)(slices.Clone(s.bytes))) {
				t.Errorf("batch %d is not kept aside", i)
			}
		}
	})
}

func TestWrongBitBelowTheRecoveryPointIsLeftToScrubbing(t *testing.T) {
	runHistory(t, 1, nil, func(h *history) {
		at := h.fill(large)
		h.must(h.set.Checkpoint())
		h.fill(small)
		c := h.cut(crashfs.KeepAll())
		h.edit(c, plainSegment(0), flipBit(at[0]+1000, 0))
		set, err := h.openOn(c.disk)
		h.must(err)
		defer set.Abandon()
		p, _ := set.Get(h.plain.tp)
		h.must(p.Err())
		id, suspected := p.Log().Suspect()
		if !suspected {
			t.Fatal("no segment is suspected")
		}
		found, err := p.Log().Scrub(id, log.ScrubOptions{Cached: true})
		if len(found.Damage) == 0 || p.Log().EndOffset() != 2 {
			t.Errorf("the log ends at %d, and its damage is %v: %v", p.Log().EndOffset(), found.Damage, err)
		}
	})
}

func TestZerosInSyncedDataAreNoTornWrite(t *testing.T) {
	runHistory(t, 1, nil, func(h *history) {
		at := h.fill(large, large, large, large)
		c := h.cut(crashfs.KeepAll())
		h.edit(c, plainSegment(0), func(b []byte) []byte {
			clear(b[at[1] : at[2]+block])
			return b
		})
		h.expectMissing(c, 1, 3)
	})
}

func TestDamageWithoutSyncPoints(t *testing.T) {
	runHistory(t, 1, nil, func(h *history) {
		at := h.fill(large, large, large)
		damaged := func(i int) powerCut {
			c := h.cut(crashfs.KeepAll())
			h.must(c.disk.Remove("/d1/" + syncPointsName))
			h.edit(c, plainSegment(0), flipBit(at[i]+1000, 0))
			return c
		}
		h.expectMissing(damaged(1), 1, 2)
		c := damaged(2)
		c.promises[0].acked = 2
		h.verify(c)
		if kept := len(h.keptAside(c.disk, ".torn")); kept != at[3]-at[2] {
			t.Errorf("%d bytes of the last batch are kept", kept)
		}
	})
}

func TestNothingIsCutWhileTheDiskIsTooFullForACopy(t *testing.T) {
	runHistory(t, 1, nil, func(h *history) {
		at := h.fill(large, large, large)
		for _, path := range []string{"/d1/plain-0/*", "/d1/plain-0/*.log.tmp", "/d1/plain-0/*.damaged.tmp"} {
			c := h.cut(crashfs.KeepAll())
			h.edit(c, plainSegment(0), flipBit(at[1]+1000, 0))
			full := faultfs.New(c.disk)
			full.Add(faultfs.Rule{Kind: faultfs.Write, Path: path, Err: syscall.ENOSPC})
			set, err := h.openOn(full)
			h.must(err)
			set.Abandon()
			if info, err := c.disk.Stat(plainSegment(0)); err != nil || info.Size() != int64(at[3]) {
				t.Fatalf("without room for %s the segment was cut: %v", path, err)
			}
			h.expectMissing(c, 1, 2)
		}
	})
}

// tightDisk has free bytes for the copies that a recovery makes, and counts those that do not fit.
type tightDisk struct {
	*faultfs.FS
	free, refused atomic.Int64
}

func (d *tightDisk) Usage(string) (vfs.Usage, error) {
	return vfs.Usage{Total: 1 << 40, Free: d.free.Load()}, nil
}

func (d *tightDisk) refuses(op faultfs.Op) bool {
	if !strings.HasSuffix(op.Name, ".damaged.tmp") || op.Off+int64(op.Len) <= d.free.Load() {
		return false
	}
	d.refused.Add(1)
	return true
}

func TestCopyThatDoesNotFitWaitsForRoom(t *testing.T) {
	runHistory(t, 1, nil, func(h *history) {
		at := h.fill(large, large, large)
		c := h.cut(crashfs.KeepAll())
		h.edit(c, plainSegment(0), flipBit(at[1]+1000, 0))
		disk := &tightDisk{FS: faultfs.New(c.disk)}
		disk.free.Store(large / 2)
		disk.Add(faultfs.Rule{Kind: faultfs.Write, Match: disk.refuses, Err: syscall.ENOSPC})
		set, err := h.openOn(disk)
		h.must(err)
		defer set.Abandon()
		errAfter := func(d time.Duration) error {
			<-time.After(d)
			synctest.Wait()
			p, _ := set.Get(h.plain.tp)
			return p.Err()
		}

		if err := errAfter(time.Minute); !errors.Is(err, syscall.ENOSPC) || disk.refused.Load() != 1 {
			t.Errorf("the copy has filled the disk %d times, want once; the log's error is %v", disk.refused.Load(), err)
		}
		disk.free.Store(int64(at[3]))
		if err := errAfter(2 * time.Second); err != nil {
			t.Errorf("with room for the copy: %v", err)
		}
	})
}

func TestShortenedOrRemovedSegmentAfterAKill(t *testing.T) {
	runHistory(t, 1, nil, func(h *history) {
		at := h.fill(large, large, large)
		for size, from := range map[int]int64{0: 0, at[1]: 1, at[2] + 5: 2, at[3] - 1: 2} {
			c := h.cut(crashfs.KeepAll())
			h.edit(c, plainSegment(0), func(b []byte) []byte { return b[:size] })
			h.expectMissing(c, from, 3)
		}
		c := h.cut(crashfs.KeepAll())
		h.must(c.disk.Remove(plainSegment(0)))
		h.expectMissing(c, 0, 3)

		config := h.plain.config()
		config.SegmentBytes = large + block
		h.plain.log.SetConfig(config)
		h.fill(large, large)
		for _, base := range []int64{3, 4} {
			c = h.cut(crashfs.KeepAll())
			h.must(c.disk.Remove(plainSegment(base)))
			h.expectMissing(c, base, base+1)
		}
	})
}

func TestCommitLogRestoresItsPartOfARemovedSegment(t *testing.T) {
	runHistory(t, 1, nil, func(h *history) {
		h.relyOnCommitLog(h.compacted)
		h.fill(small, large, small, small)
		c := h.cut(crashfs.KeepAll())
		h.must(c.disk.Remove(plainSegment(0)))
		h.expectMissing(c, 1, 2)
	})
}

func TestEveryBitOutsideTheChecksumIsCorrected(t *testing.T) {
	for name, test := range map[string]struct {
		size int
		stop bool
	}{"bulk, killed": {large, false}, "small, killed": {small, false}, "stopped": {small, true}} {
		runHistory(t, 1, nil, func(h *history) {
			at := h.fill(test.size, test.size, test.size, test.size)
			if test.stop {
				h.must(h.set.Close())
			}
			for _, i := range []int{0, 2, 3} {
				for bit := 0; bit < 8*batch.CRCPos; bit += shorttest.Stride() {
					c := h.cut(crashfs.KeepAll())
					c.when = fmt.Sprintf("%s, with bit %d of byte %d of batch %d flipped", name, bit%8, bit/8, i)
					h.edit(c, plainSegment(0), flipBit(at[i]+bit/8, bit%8))
					h.verify(c)
				}
			}
		})
	}
}

// A start after a stop reads a large segment only from its last index entry.
func TestWrongOffsetOfTheLastIndexedBatch(t *testing.T) {
	runHistory(t, 1, nil, func(h *history) {
		var last int
		for i := range int64(11) {
			var w batch.Builder
			w.Reset(batch.Options{})
			for range 20 {
				w.Append(1_700_000_000_000+i, nil, make([]byte, 1000))
			}
			b, err := w.Finish(nil)
			h.must(err)
			header, err := batch.ReadHeader(b)
			h.must(err)
			last = int(h.plain.log.Size())
			_, err = h.plain.log.Append(b, header, log.AppendOptions{LeaderEpoch: h.plain.epoch})
			h.must(err)
		}
		h.must(h.set.Close())
		for bit := range 64 {
			c := h.cut(crashfs.KeepAll())
			h.edit(c, plainSegment(0), flipBit(last+7-bit/8, bit%8))
			set, err := h.openOn(c.disk)
			h.must(err)
			p, _ := set.Get(h.plain.tp)
			set.Abandon()
			h.must(p.Err())
			if l := p.Log(); l.EndOffset() != 220 || len(l.Losses()) > 0 {
				t.Errorf("with bit %d flipped the log ends at %d and reports %v", bit, l.EndOffset(), l.Losses())
			}
		}
	})
}

// A follower's log has gaps where its leader has compacted. No wrong offset may move a record into one.
func TestWrongOffsetAmongGaps(t *testing.T) {
	runHistory(t, 1, nil, func(h *history) {
		at := h.fill(large, large, large, large)
		r := h.plain
		h.must(r.log.TruncateTo(0))
		f := r.log.Follow(r.epoch + 1)
		for i, offset := range []int64{2, 6, 7, 12} {
			r.kept[i].offset = offset
			batch.Stamp(r.kept[i].bytes, offset, r.epoch)
			_, err := f.Append(r.kept[i].bytes, log.CopyOptions{})
			h.must(err)
		}
		h.settle()
		h.verify(h.cut(crashfs.KeepAll()))
		for i := range r.kept {
			c := h.mayReportLoss(h.cut(crashfs.KeepAll()))
			h.edit(c, plainSegment(0), flipBit(at[i]+5, 0))
			h.verify(c)
		}
		for i, bit := range map[int]int{2: 1, 3: 2} { // 7 becomes 5, and 12 becomes 8
			c := h.mayReportLoss(h.cut(crashfs.KeepAll()))
			h.edit(c, plainSegment(0), flipBit(at[i]+7, bit))
			h.verify(c)
		}
	})
}

func TestWrongBitInATransactionMarkerIsCorrected(t *testing.T) {
	runHistory(t, 1, func(o *logdir.Options) { o.CommitLogBytes = -1 }, func(h *history) {
		h.transact(h.plain)
		at := h.fill(small)
		for pos := at[3]; pos < at[4]; pos++ {
			c := h.cut(crashfs.KeepAll())
			h.edit(c, plainSegment(0), flipBit(pos, pos%8))
			h.verify(c)
		}
	})
}

// Another broker has replayed the commit log, truncated the log, and was killed.
func TestSyncPointsEndWithTheRunOfAnotherBroker(t *testing.T) {
	runHistory(t, 1, nil, func(h *history) {
		at := h.fill(small, small, large)
		c := h.cut(crashfs.KeepAll())
		h.must(errors.Join(c.disk.RemoveAll("/d1/"+manifest.SealName), c.disk.Remove(commitLogPath), c.disk.SyncDir("/d1")))
		h.edit(c, plainSegment(0), func(b []byte) []byte { return b[:at[1]] })
		c.promises[0].acked = 1
		h.must(h.start(c, true))
	})
}

func TestRemovedNewestSegmentAfterAPowerCut(t *testing.T) {
	runHistory(t, 1, nil, func(h *history) {
		config := h.plain.config()
		config.SegmentBytes = large + block
		h.plain.log.SetConfig(config)
		for base := range int64(3) {
			h.fill(large)
			c := h.cut(crashfs.LoseAll())
			h.must(errors.Join(c.disk.Remove(plainSegment(base)), c.disk.SyncDir("/d1/plain-0")))
			h.expectMissing(c, base, base+1)
		}
	})
}

func TestOnlyTheLastSecondBeforeAPowerCutPassesForTorn(t *testing.T) {
	runHistory(t, 1, nil, func(h *history) {
		at := h.fill(large, large, large)
		shortened := func() powerCut {
			c := h.cut(crashfs.LoseAll())
			h.edit(c, plainSegment(0), func(b []byte) []byte { return b[:at[2]+1000] })
			return c
		}
		c := shortened()
		c.promises[0].acked = 2
		h.verify(c)
		if kept := len(h.keptAside(c.disk, ".torn")); kept != 1000 {
			t.Errorf("%d bytes of the last batch are kept", kept)
		}
		time.Sleep(time.Second)
		synctest.Wait()
		h.expectMissing(shortened(), 2, 3)
	})
}
