package log

import (
	"errors"
	"testing"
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
					s, err := l.Read(offset, 1, ToLastStable, true)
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
