package log

import (
	"testing"

	"gregor/log/batch"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// TestDeleteWhatWasSealedMeanwhile: with flush.messages above 1 the log start may pass segments that were sealed while DeleteBelowStart synced those before, and
// that are not synced yet.
func TestDeleteWhatWasSealedMeanwhile(t *testing.T) {
	seam := faultfs.New(newFS(t))
	o := options(seam)
	o.Config = Config{SegmentBytes: 700, FlushMessages: 1 << 40}
	l := mustOpen(t, o)
	fill(t, l, 20)
	must(t, l.MoveStart(l.HighWatermark()))
	meanwhile := false
	seam.Observe(func(op faultfs.Op) {
		if op.Kind == faultfs.Sync && !meanwhile {
			meanwhile = true
			fill(t, l, 20)
			must(t, l.MoveStart(l.HighWatermark()))
		}
	})
	must(t, l.DeleteBelowStart())
	seam.Observe(nil)
	mustAppend(t, l, batchOf(t, 1, 10, 1000, batch.Options{}))
	must(t, l.Flush())
	must(t, l.DeleteBelowStart())
	if n := len(*l.list.Load()); n != 1 {
		t.Errorf("%d segments are left", n)
	}
	must(t, l.Close())
}

func TestSuccessiveDeletionsLeaveNoHole(t *testing.T) {
	p := newTestLog(t, func(o *Options) { o.Config.SegmentBytes = 200 })
	p.run(4, 100, 0)
	must(t, p.AdvanceStart(1))
	must(t, p.AdvanceStart(2))
	for seed := range uint64(20) {
		o := p.o
		o.FS, o.RecoveryPoint = p.mem.CrashClone(rng(seed), crashfs.Random()), p.RecoveryPoint()
		l := mustOpen(t, o)
		sameBatches(t, readAll(t, l, l.StartOffset(), ToLogEnd), p.written, l.StartOffset(), p.EndOffset())
		l.Abandon()
	}
}
