package log

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/log/batch"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// interruptedSwap has segments of two batches at 0, 2, 4 and 6. The first three have the given suffixes, of which
// "gone" leaves the file out and "stale" stands for a file that an earlier compaction has deleted.
func interruptedSwap(t *testing.T, suffixes [3]string, swapped []int64) *crashfs.FS {
	disk := newFS(t)
	must(t, disk.MkdirAll(testDir))
	write := func(name string, written int64, offsets ...int64) {
		var b []byte
		for _, offset := range offsets {
			b = append(b, batchOf(t, 1, 10, 1, batch.Options{BaseOffset: offset})...)
		}
		put(t, disk, testDir, name, b)
		must(t, disk.SetModTime(filepath.Join(testDir, name), time.Unix(100+written, 0)))
	}
	for i, suffix := range append(suffixes[:], "") {
		switch base := int64(2 * i); suffix {
		case "gone":
		case "stale":
			write(fileName(base, logExt+deletedExt), base-2, base, base+1)
		default:
			write(fileName(base, logExt+suffix), base, base, base+1)
		}
	}
	write(fileName(0, logExt+swapExt), 4, swapped...)
	must(t, disk.SyncAll("/"))
	return disk
}

func TestSwapOfUnknownSizeLosesNothingSilently(t *testing.T) {
	const d = deletedExt
	all := []int64{0, 1, 2, 3, 4, 5, 6, 7}
	for name, test := range map[string]struct {
		suffixes      [3]string
		swapped, want []int64
		loss          string
		kept          int
	}{
		"not begun":   {[3]string{}, []int64{1, 2}, all, "", 0},
		"emptied":     {[3]string{d, d, d}, nil, all, "", 0},
		"one deleted": {[3]string{d}, []int64{1, 2}, all, "", 0},
		"all deleted": {[3]string{d, d, d}, []int64{1, 2}, all, "", 0},
		"complete":    {[3]string{"gone", "gone", "gone"}, []int64{1, 5}, []int64{1, 5, 6, 7}, "", 0},
		"all gone":    {[3]string{"gone", "gone", "gone"}, []int64{1}, []int64{1, 6, 7}, "offsets 2 to 5", 0},
		"one gone":    {[3]string{"", "gone"}, []int64{2, 4}, []int64{2, 4, 6, 7}, "offsets 5 to 5", 2},
		"one stale":   {[3]string{d, d, "stale"}, []int64{1, 2}, []int64{1, 2, 6, 7}, "offsets 3 to 5", 3},
	} {
		t.Run(name, func(t *testing.T) {
			check := func(o Options) {
				o.Config.Compacted, o.RecoveryPoint = true, 8
				l := mustOpen(t, o)
				defer l.Abandon()
				var got []int64
				for _, b := range readAll(t, l, 0, ToLogEnd) {
					e, _ := batch.ReadEntry(b)
					got = append(got, e.BaseOffset)
				}
				loss, _, _ := strings.Cut(DescribeLosses(l.Losses()), " are missing")
				kept := strings.Count(strings.Join(fileNames(t, o), " "), ".cut")
				if !slices.Equal(got, test.want) || loss != test.loss || kept != test.kept {
					t.Fatalf("the log has %v, reports %q and keeps %d files aside", got, loss, kept)
				}
			}
			disk := interruptedSwap(t, test.suffixes, test.swapped)
			faults, random := faultfs.New(disk), rng(1)
			var cuts []*crashfs.FS
			faults.Observe(func(op faultfs.Op) {
				if op.Kind.Changes() {
					cuts = append(cuts, disk.CrashClone(random, crashfs.Random()))
				}
			})
			check(options(faults))
			for _, cut := range cuts {
				check(options(cut))
			}
		})
	}
}
