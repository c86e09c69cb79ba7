package log

import (
	"errors"
	"io"
	"path/filepath"
	"testing"
	"time"

	"gregor/log/batch"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// A fast boot verifies the checksums of a padded segment, and must not take old damage for a torn tail.
func TestFastBootCutsNoPaddedLogBelowTheRecoveryPoint(t *testing.T) {
	p := newPaddedLog(t, nil)
	p.heat()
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
	p := newPaddedLog(t, nil)
	p.heat()
	p.mem = p.mem.CrashClone(rng(1), crashfs.KeepAll())
	p.recover(p.mem, p.EndOffset(), p.EndOffset(), false)
	if p.mem = p.mem.CrashClone(rng(1), crashfs.LoseAll()); p.padding() != 0 {
		t.Errorf("%d bytes of padding are back after a power cut", p.padding())
	}
}

// Recovery takes a segment below the recovery point as it is, so padding must not come back once the next one exists.
func TestPowerCutAfterARollFindsNoPadding(t *testing.T) {
	for name, unsyncedTrim := range map[string]func(*paddedLog){
		"failed append": func(p *paddedLog) {
			p.faults.Add(faultfs.Rule{Kind: faultfs.Write, Times: 1, Err: io.ErrShortWrite})
			if _, err := appendTo(p.Log, batchOf(p.t, 1, 1, p.clock.Now().UnixMilli(), batch.Options{}), 0); err == nil {
				p.t.Fatal("the append did not fail")
			}
		},
		"killed after a trim": func(p *paddedLog) {
			p.clock.advance(time.Minute)
			must(p.t, p.Tick())
			p.Abandon()
			p.Log, _ = p.recover(p.faults, p.EndOffset(), p.EndOffset(), false)
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPaddedLog(t, nil)
			p.heat()
			unsyncedTrim(p)
			p.clock.advance((DefaultSegmentMs + 1) * time.Millisecond)
			p.add(100)
			p.recover(p.mem.CrashClone(rng(1), crashfs.Policy{Entry: 1}), p.RecoveryPoint(), p.HighWatermark(), false)
		})
	}
}
