package log

import (
	"errors"
	"path/filepath"
	"testing"

	"gregor/log/vfs/crashfs"
)

// A fast boot verifies the checksums of a padded segment, and must not take old damage for a torn tail.
func TestFastBootCutsNoPaddedLogBelowTheRecoveryPoint(t *testing.T) {
	p := newPaddedLog(t)
	disk, path := p.mem.CrashClone(rng(1), crashfs.KeepAll()), filepath.Join(testDir, fileName(0, logExt))
	file, err := disk.Open(path)
	must(t, err)
	defer file.Close()
	_, err = file.WriteAt([]byte("damage"), int64(len(p.written[0]))-10)
	must(t, err)

	o := p.o
	o.FS, o.RecoveryPoint, o.FastBoot = disk, p.EndOffset(), true
	l, err := Open(o)
	if err == nil {
		defer l.Abandon()
		t.Fatalf("the log ends at %d, but %d was durable", l.EndOffset(), p.EndOffset())
	}
	if size, _ := file.Size(); !errors.As(err, new(*CorruptError)) || size < p.Size() {
		t.Errorf("%d of %d bytes are left after: %v", size, p.Size(), err)
	}
}

func TestCutOfPaddingIsDurable(t *testing.T) {
	p := newPaddedLog(t)
	p.mem = p.mem.CrashClone(rng(1), crashfs.KeepAll())
	p.recover(p.mem, p.EndOffset(), p.EndOffset(), false)
	if p.mem = p.mem.CrashClone(rng(1), crashfs.LoseAll()); p.padding() != 0 {
		t.Errorf("%d bytes of padding are back after a power cut", p.padding())
	}
}
