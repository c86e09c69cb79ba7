package log

import (
	"errors"
	"path/filepath"
	"testing"
	"time"

	"gregor/internal/testkit/shorttest"
	"gregor/log/vfs/crashfs"
)

// newPaddedLog returns a log with zeros ahead of its records, as releases up to format 4 wrote it.
func newPaddedLog(t *testing.T) *testLog {
	p := newTestLog(t, nil)
	p.run(100, 100, time.Millisecond)
	file := p.list.Load().active().data.file
	_, err := file.WriteAt(make([]byte, maxPadding-p.Size()), p.Size())
	must(t, errors.Join(err, file.Sync()))
	return p
}

// padding is by how much the active segment's file is longer than its records.
func (p *testLog) padding() int64 {
	p.t.Helper()
	s := p.list.Load().active()
	info, err := p.mem.Stat(s.path(logExt))
	must(p.t, err)
	return info.Size() - s.size.Load()
}

func TestPaddingIsNotCounted(t *testing.T) {
	p := newPaddedLog(t)
	file, err := p.mem.OpenRead(filepath.Join(testDir, fileName(0, logExt)))
	must(t, err)
	defer file.Close()
	if surveyed := SurveySize(file, p.Size()+p.padding()); p.padding() == 0 || surveyed != p.Size() {
		t.Errorf("surveyed %d of a file with %d bytes of padding, want %d", surveyed, p.padding(), p.Size())
	}
}

func TestPaddingAfterAKillIsNoDamage(t *testing.T) {
	p := newPaddedLog(t)
	for _, fast := range []bool{false, true} {
		_, lines := p.recover(p.mem.CrashClone(rng(1), crashfs.KeepAll()), p.EndOffset(), p.EndOffset(), fast)
		if lines.has("WARN") {
			t.Errorf("fast boot %v: %s", fast, &lines.buf)
		}
	}
}

// Pages within padding reach the disk in any order. Batches of one size would link up with whatever stayed beyond a
// hole.
func TestRecordsBeyondAHoleDoNotComeBack(t *testing.T) {
	p := newPaddedLog(t)
	acknowledged := p.EndOffset()
	for range 30 {
		p.add(3000)
	}
	for seed := range shorttest.Pick[uint64](40, 4) {
		disk := p.mem.CrashClone(rng(seed), crashfs.Policy{Partial: 1})
		l, _ := p.recover(disk, acknowledged, acknowledged, seed%2 == 0)
		if b, ok := p.written[l.EndOffset()]; ok {
			mustAppend(t, l, b)
		}
		again, _ := p.recover(disk.CrashClone(rng(seed), crashfs.Random()), acknowledged, acknowledged, false)
		if again.EndOffset() > l.EndOffset() {
			t.Fatalf("seed %d: the log ends at %d after a second power cut, but %d before", seed, again.EndOffset(), l.EndOffset())
		}
	}
}
