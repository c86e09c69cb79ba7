package log

import (
	"errors"
	"path/filepath"
	"testing"

	"gregor/log/batch"
)

func TestDamageIsReportedAndConfirmed(t *testing.T) {
	size := len(leaders(t, 0, 0))
	for name, pos := range map[string]int{"records": 100, "length": batch.LengthPos + 1, "magic": batch.MagicPos} {
		o := options(newFS(t))
		l := mustOpen(t, o)
		f, reports := l.Follow(0), 0
		l.OnDamage(func() { reports++ })
		mustFollow(t, f, leaders(t, 0, 0, 3, 6))
		file, err := o.FS.Open(filepath.Join(testDir, fileName(0, logExt)))
		must(t, err)
		_, err = file.WriteAt([]byte{0x55}, int64(size+pos))
		must(t, errors.Join(err, file.Close(), l.Verify(0, size), l.Verify(9, size)))
		if reports != 0 || scrubSuspect(l) != nil {
			t.Fatalf("%s: damage is reported before it was read", name)
		}
		var damage *CorruptError
		if err := l.Verify(0, 3*size); !errors.As(err, &damage) || reports != 1 {
			t.Fatalf("%s: %d reports and error %v", name, reports, err)
		}
		if damage = scrubSuspect(l); damage == nil || damage.Pos != int64(size) {
			t.Fatalf("%s: confirmed damage is %v, want it at byte %d", name, damage, size)
		}
		must(t, f.StartOver(20, noCheckpoints))
		if damage := scrubSuspect(l); damage != nil {
			t.Fatalf("%s: the damaged segment is gone, but %v", name, damage)
		}
		l.Abandon()
	}
}

func TestReadThatCrossesATruncationIsNoDamage(t *testing.T) {
	l := mustOpen(t, options(newFS(t)))
	defer l.Abandon()
	f := l.Follow(0)
	mustFollow(t, f, leaders(t, 0, 0, 3))
	old := l.list.Load().active()
	must(t, f.Truncate(3, noCheckpoints))
	_ = old.corrupt(0, errCutOff)
	if damage := scrubSuspect(l); damage != nil {
		t.Fatal(damage)
	}
}

// scrubSuspect returns the first damage in the segment that a reader has reported, or nil.
func scrubSuspect(l *Log) *CorruptError {
	id, ok := l.Suspect()
	if !ok {
		return nil
	}
	found, _ := l.Scrub(id, ScrubOptions{Cached: true})
	if len(found.Damage) == 0 {
		return nil
	}
	return &found.Damage[0].CorruptError
}
