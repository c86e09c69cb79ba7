package log

import (
	"testing"
	"time"

	"gregor/log/batch"
	"gregor/log/vfs"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// testLog is a log on a disk that can fail and forget, and the batches that were appended to it.
type testLog struct {
	*Log
	t       *testing.T
	o       Options
	mem     *crashfs.FS
	faults  *faultfs.FS
	clock   *clock
	written map[int64][]byte
}

// newTestLog returns an empty log. change may be nil.
func newTestLog(t *testing.T, change func(*Options)) *testLog {
	p := &testLog{t: t, mem: newFS(t), clock: newClock(), written: make(map[int64][]byte)}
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

func (p *testLog) add(size int) {
	p.t.Helper()
	b := batchOf(p.t, 1, size, p.clock.Now().UnixMilli(), batch.Options{})
	p.written[p.EndOffset()] = b // it may be on the disk before Append returns
	mustAppend(p.t, p.Log, b)
}

// run makes n synced appends of size bytes, one in each interval.
func (p *testLog) run(n, size int, interval time.Duration) {
	p.t.Helper()
	for range n {
		p.clock.advance(interval)
		p.add(size)
		must(p.t, p.Flush())
	}
}

// recover opens disk after an unclean stop, checks all that it has, and returns it with its warnings.
func (p *testLog) recover(disk vfs.FS, point, surely int64, fast bool) (*Log, *logLines) {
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
