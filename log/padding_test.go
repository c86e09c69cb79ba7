package log

import (
	"errors"
	"fmt"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"gregor/log/batch"
	"gregor/log/vfs"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// paddedLog is a log on a disk that can fail and forget, and the batches that were appended to it.
type paddedLog struct {
	*Log
	t       *testing.T
	o       Options
	mem     *crashfs.FS
	faults  *faultfs.FS
	clock   *clock
	written map[int64][]byte
}

// newPaddedLog returns a log that is not hot yet. change may be nil.
func newPaddedLog(t *testing.T, change func(*Options)) *paddedLog {
	p := &paddedLog{t: t, mem: newFS(t), clock: newClock(), written: make(map[int64][]byte)}
	p.faults = faultfs.New(p.mem)
	p.o = options(p.faults)
	p.o.Now = p.clock.Now
	if change != nil {
		change(&p.o)
	}
	p.Log = mustOpen(t, p.o)
	t.Cleanup(p.Abandon)
	return p
}

func (p *paddedLog) add(size int) {
	p.t.Helper()
	b := batchOf(p.t, 1, size, p.clock.Now().UnixMilli(), batch.Options{})
	p.written[p.EndOffset()] = b // it may be on the disk before Append returns
	mustAppend(p.t, p.Log, b)
}

// run makes n synced appends of size bytes, one in each interval.
func (p *paddedLog) run(n, size int, interval time.Duration) {
	p.t.Helper()
	for range n {
		p.clock.advance(interval)
		p.add(size)
		must(p.t, p.Flush())
	}
}

func (p *paddedLog) heat() {
	p.t.Helper()
	p.run(firstSyncs+1, 100, time.Millisecond)
	if p.padding() == 0 {
		p.t.Fatal("a hot log has no padding")
	}
}

// padding is by how much the active segment's file is longer than its records.
func (p *paddedLog) padding() int64 {
	p.t.Helper()
	s := p.list.Load().active()
	info, err := p.mem.Stat(s.path(logExt))
	must(p.t, err)
	return info.Size() - s.size.Load()
}

// recover opens disk after an unclean stop, checks all that it has, and returns it with its warnings.
func (p *paddedLog) recover(disk vfs.FS, point, surely int64, fast bool) (*Log, *logLines) {
	p.t.Helper()
	o, lines := p.o, &logLines{}
	o.FS, o.RecoveryPoint, o.FastBoot, o.Logger = disk, point, fast, lines.logger()
	l := mustOpen(p.t, o)
	p.t.Cleanup(l.Abandon)
	if l.EndOffset() < surely {
		p.t.Fatalf("the log ends at %d, but %d was acknowledged", l.EndOffset(), surely)
	}
	sameBatches(p.t, readAll(p.t, l, 0, ToLogEnd), p.written, 0, l.EndOffset())
	for _, s := range *l.list.Load() {
		info, err := disk.Stat(s.path(logExt))
		if must(p.t, err); info.Size() != s.size.Load() {
			p.t.Fatalf("%s has %d bytes, its records %d", info.Name(), info.Size(), s.size.Load())
		}
	}
	return l, lines
}

type fullFS struct{ vfs.FS }

func (fullFS) Usage(string) (vfs.Usage, error) { return vfs.Usage{Free: paddingMinFree - 1}, nil }

func TestOnlyHotLogsArePadded(t *testing.T) {
	cases := map[string]struct {
		size     int
		interval time.Duration
		change   func(*Options)
	}{
		"rare syncs":       {100, time.Second, nil},
		"large syncs":      {2 * hotSyncBytes, 0, nil},
		"unsynced":         {100, 0, func(o *Options) { o.Config.FlushMessages = 2 }},
		"small segments":   {100, 0, func(o *Options) { o.Config.SegmentBytes = paddingMargin }},
		"nearly full disk": {100, 0, func(o *Options) { o.FS = fullFS{o.FS} }},
	}
	for name, tc := range cases {
		p := newPaddedLog(t, tc.change)
		if p.run(firstSyncs+1, tc.size, tc.interval); p.padding() != 0 {
			t.Errorf("%s: %d bytes of padding", name, p.padding())
		}
	}
}

func TestPaddingStaysAheadAndIsNotCounted(t *testing.T) {
	p := newPaddedLog(t, nil)
	p.heat()
	for range 3 * paddingStep / 2000 {
		if p.run(1, 2000, time.Millisecond); p.padding() <= 0 || p.padding() > maxPadding {
			t.Fatalf("%d bytes of padding at %d", p.padding(), p.Size())
		}
	}
	sum := int64(0)
	for _, b := range p.written {
		sum += int64(len(b))
	}
	file, err := p.mem.OpenRead(filepath.Join(testDir, fileName(0, logExt)))
	must(t, err)
	defer file.Close()
	if surveyed := SurveySize(file, sum+p.padding()); p.Size() != sum || surveyed != sum {
		t.Errorf("size %d, surveyed %d, want %d", p.Size(), surveyed, sum)
	}
}

func TestIdleLogIsTrimmed(t *testing.T) {
	p := newPaddedLog(t, nil)
	p.heat()
	p.run(coldAfterMs/10, 100, 10*time.Millisecond)
	if must(t, p.Tick()); p.padding() == 0 {
		t.Fatal("a hot log was trimmed")
	}
	p.clock.advance(time.Minute)
	if must(t, p.Tick()); p.padding() != 0 || len(p.handles.padded.set) != 0 {
		t.Fatalf("an idle log keeps %d bytes of padding", p.padding())
	}
}

func TestPaddingAfterAKillIsNoDamage(t *testing.T) {
	p := newPaddedLog(t, nil)
	p.heat()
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
	p := newPaddedLog(t, nil)
	p.heat()
	acknowledged := p.EndOffset()
	for range 30 {
		p.add(3000)
	}
	for seed := range uint64(40) {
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

func TestPowerCutAtEveryCallAroundPadding(t *testing.T) {
	roll := func(p *paddedLog) { p.run(2, 100, (DefaultSegmentMs+1)*time.Millisecond) }
	idle := func(p *paddedLog) { p.clock.advance(time.Minute); must(p.t, p.Tick()) }
	for name, do := range map[string]func(*paddedLog){
		"next step":      func(p *paddedLog) { p.run(paddingStep/12_000+1, 12_000, 0) },
		"roll":           roll,
		"trim, append":   func(p *paddedLog) { idle(p); p.run(2, 5000, 0) },
		"trim, roll":     func(p *paddedLog) { idle(p); roll(p) },
		"unsynced, roll": func(p *paddedLog) { p.add(9000); roll(p) },
	} {
		t.Run(name, func(t *testing.T) {
			p := newPaddedLog(t, nil)
			p.heat()
			chance := rng(1)
			p.faults.Observe(func(op faultfs.Op) {
				if !op.Kind.Changes() {
					return
				}
				for _, policy := range []crashfs.Policy{{Entry: 1}, {Entry: 1, Partial: 1}, crashfs.Random()} {
					p.recover(p.mem.CrashClone(chance, policy), p.RecoveryPoint(), p.HighWatermark(), false)
				}
			})
			do(p)
		})
	}
}

func TestCleanStopLeavesNoPadding(t *testing.T) {
	p := newPaddedLog(t, nil)
	p.heat()
	must(t, p.Close())
	if p.mem = p.mem.CrashClone(rng(1), crashfs.LoseAll()); p.padding() != 0 {
		t.Errorf("%d bytes of padding", p.padding())
	}
}

func TestFailedPaddingFailsNoAppend(t *testing.T) {
	p := newPaddedLog(t, nil)
	p.faults.Add(faultfs.Rule{Kind: faultfs.Write, Match: func(o faultfs.Op) bool { return o.Len > 4096 },
		Short: 4096, Err: syscall.ENOSPC})
	p.run(2*firstSyncs, 100, 0)
	must(t, p.Close())
	if p.padding() != 0 {
		t.Errorf("%d bytes of padding", p.padding())
	}
	p.recover(p.mem, 0, p.EndOffset(), false)
}

func TestFullDiskTakesPaddingBack(t *testing.T) {
	p := newPaddedLog(t, nil)
	p.heat()
	o := p.o
	o.Dir, o.Handles = "/data/other-0", p.handles
	other := mustOpen(t, o)
	defer other.Abandon()
	p.faults.Add(faultfs.Rule{Kind: faultfs.Write, Path: o.Dir, Err: syscall.ENOSPC,
		Match: func(faultfs.Op) bool { return p.padding() > 0 }})
	fill(t, other, 1)
	p.run(1, 100, 0)
}

func TestFailedSyncOfATrimIsFinal(t *testing.T) {
	p := newPaddedLog(t, nil)
	p.heat()
	p.faults.Add(faultfs.Rule{Kind: faultfs.Sync, Times: 1, Err: syscall.ENOSPC})
	b := batchOf(t, 1, 1, p.clock.Now().UnixMilli()+2*DefaultSegmentMs, batch.Options{})
	if _, err := appendTo(p.Log, b, 0); !errors.Is(err, ErrOffline) {
		t.Errorf("got %v", err)
	}
}

// The random histories of the crash model, with padding forced on its small segments.
func TestPowerCutsWithPadding(t *testing.T) {
	for seed := range uint64(8) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := newCrashModel(t, seed)
			m.chance = 0.03
			for range 150 {
				if s := m.l.list.Load().active(); s.writer.paddedTo == 0 && m.rng.IntN(5) == 0 {
					s.pad(s.size.Load())
				}
				m.step()
				for _, c := range m.captures {
					m.world(c).l.Abandon()
				}
				m.captures = nil
			}
			m.l.Abandon()
		})
	}
}
