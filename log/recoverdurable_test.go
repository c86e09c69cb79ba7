package log

import (
	"errors"
	"testing"
	"time"

	"gregor/log/batch"
	"gregor/log/vfs"
	"gregor/log/vfs/crashfs"
)

// zeroBatch overwrites batch i of a segment that has n of one size, and returns a function that puts the file back.
func zeroBatch(t *testing.T, s *segment, i, n int64) (restore func()) {
	t.Helper()
	file, err := s.log.fs.Open(s.path(logExt))
	must(t, err)
	size := s.size.Load()
	intact, err := readAt(file, 0, int(size))
	must(t, err)
	_, err = file.WriteAt(make([]byte, size/n), size/n*i)
	must(t, errors.Join(err, file.Close()))
	return func() { must(t, writeFile(s.log.fs, s.path(logExt), intact)) }
}

func TestDamageInTheOnlyNewestSegmentCostsOnlyItsOffsets(t *testing.T) {
	const batches = 5
	for damaged := range int64(batches) {
		for _, clean := range []bool{false, true} {
			o := options(newFS(t))
			l := mustOpen(t, o)
			fill(t, l, batches)
			end := l.EndOffset()
			reopen := func(change func()) {
				must(t, l.Flush())
				o.Contents = l.Contents()
				must(t, l.Close())
				change()
				l = mustOpen(t, reopened(o, l, clean))
			}
			check := func(missing ...int64) {
				t.Helper()
				if len(l.Losses()) != len(missing) || l.EndOffset() != end {
					t.Fatalf("batch %d: the log ends at %d, and lacks %v", damaged, l.EndOffset(), l.Losses())
				}
				for i := range int64(batches) {
					offset, lost := i*end/batches, len(missing) > 0 && missing[0] == i
					s, err := l.Fetch(FetchRequest{Offset: offset, MaxBytes: 1, Limit: ToLastStable, MinOne: true})
					if err != nil || lost != (l.FirstMissing(offset) == offset) || !lost && s.Offset != offset {
						t.Fatalf("batch %d: offset %d gives %d (%v) with %v", damaged, offset, s.Offset, err, l.Losses())
					}
					s.Release()
				}
			}
			var restore func()
			reopen(func() { restore = zeroBatch(t, l.list.Load().active(), damaged, batches) })
			check(damaged)
			reopen(func() {})
			check(damaged)
			reopen(restore)
			check()
		}
	}
}

func TestRetentionGoesUpToADamagedSegment(t *testing.T) {
	l := stamped(t, options(newFS(t)), 100, 200, 300, 400)
	zeroBatch(t, (*l.list.Load())[2], 1, 2)
	due, err := l.Retain(t.Context(), Retention{Ms: 1, Bytes: -1})
	if !due || l.StartOffset() != 4 || !errors.As(err, new(*CorruptError)) {
		t.Errorf("the log starts at %d, due is %t, and the error is %v", l.StartOffset(), due, err)
	}
}

// A kill leaves records in the page cache. Once the next run has shown them to consumers, a power cut must keep them.
func TestRecoveredSegmentsSurviveAPowerCut(t *testing.T) {
	p := newTestLog(t, func(o *Options) { o.Config.SegmentBytes = 400 })
	p.run(10, 100, time.Second)
	killed := newFS(t)
	must(t, killed.MkdirAll(testDir))
	must(t, killed.SyncAll("/"))
	for _, s := range *p.list.Load() {
		records, err := vfs.ReadFile(p.mem, s.path(logExt), 1<<20)
		must(t, err)
		must(t, writeFile(killed, s.path(logExt), records))
	}
	l, _ := p.recover(killed, 0, p.EndOffset(), false)
	must(t, l.Flush())
	if l.HighWatermark() != p.EndOffset() {
		t.Fatalf("the high watermark is %d, want %d", l.HighWatermark(), p.EndOffset())
	}
	p.recover(killed.CrashClone(rng(1), crashfs.LoseAll()), l.RecoveryPoint(), l.HighWatermark(), false)
}

// No checksum covers the offset of a batch. A wrong one in the last batch would move its records and the log end.
func TestWrongOffsetBelowTheRecoveryPointMovesNoRecords(t *testing.T) {
	for _, k := range allKinds() {
		if k.magic < 2 && k.codec != batch.None {
			continue // the header of such a message does not tell its first offset
		}
		m := newMagicLog(t, 1)
		m.add(k)
		m.add(k)
		must(t, m.l.Flush())
		end, s := m.l.EndOffset(), m.l.list.Load().active()
		batches := readAllMagics(t, m.l, 0)
		last := s.size.Load() - int64(len(batches[len(batches)-1]))
		m.l.Abandon()

		file, err := m.o.FS.Open(s.path(logExt))
		must(t, err)
		_, err = file.WriteAt([]byte{1}, last+6) // adds 256
		must(t, errors.Join(err, file.Close()))
		m.o.RecoveryPoint = end
		l, err := Open(m.o)
		if errors.As(err, new(*CorruptError)) {
			continue
		}
		must(t, err)
		if l.EndOffset() != end {
			t.Errorf("magic %d, codec %v: the log ends at %d instead of %d", k.magic, k.codec, l.EndOffset(), end)
		}
		l.Abandon()
	}
}
