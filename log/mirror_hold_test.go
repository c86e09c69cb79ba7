package log

import (
	"testing"

	"gregor/log/batch"
)

// markerAtSource is a marker as a coordinator writes it.
func markerAtSource(offset, producerID int64, kind byte) []byte {
	var w batch.Builder
	w.Reset(batch.Options{BaseOffset: offset, LeaderEpoch: sourceEpoch, Transactional: true, Control: true,
		Producer: &batch.Producer{ID: producerID, Sequence: -1}})
	w.Append(1000, []byte{0, 0, 0, kind}, make([]byte, 6))
	b, _ := w.Finish(nil)
	return b
}

// heldMirror has an abort at offset 1, and commits at the offsets 3 and 5.
func heldMirror(t *testing.T) (Options, *Log, *MirrorWriter) {
	o := options(newFS(t))
	o.Config = Config{SegmentBytes: 200, Mirror: true}
	l := mustOpen(t, o)
	w := leadMirror(t, l, 1)
	must(t, w.Release(0))
	for i, kind := range []byte{controlAbort, controlCommit, controlCommit} {
		id, offset := int64(i), int64(2*i)
		mustMirror(t, w, atSource(offset, &batch.Producer{ID: id}, true), markerAtSource(offset+1, id, kind))
	}
	mustMirror(t, w, atSource(6, nil, false))
	must(t, l.Flush())
	return o, l, w
}

func wantHeld(t *testing.T, l *Log, stable, high int64) {
	t.Helper()
	if l.LastStable() != stable || l.HighWatermark() != high {
		t.Fatalf("the last stable offset is %d and the high watermark %d, want %d and %d",
			l.LastStable(), l.HighWatermark(), stable, high)
	}
}

func TestMirrorHoldsCommitsUntilTheyAreReleased(t *testing.T) {
	_, l, w := heldMirror(t)
	wantHeld(t, l, 2, 3)
	if got := l.ReplicatedEnd(); got != 7 {
		t.Errorf("the replicated end is %d, want 7", got)
	}
	must(t, w.Release(3))
	wantHeld(t, l, 2, 3)
	must(t, w.Release(4))
	wantHeld(t, l, 4, 5)
	must(t, w.Release(6))
	wantHeld(t, l, 7, 7)
}

func TestMirrorHoldsAgainAfterARestart(t *testing.T) {
	for _, checkpoint := range []int64{0, 5} {
		o, l, w := heldMirror(t)
		must(t, w.Release(4))
		must(t, l.Close())
		o.HighWatermark = checkpoint
		l = mustOpen(t, reopened(o, l, true))
		w = leadMirror(t, l, 1)
		if got := l.HighWatermark(); got != checkpoint {
			t.Fatalf("before the point is known, the high watermark is %d, want %d", got, checkpoint)
		}
		must(t, w.Release(4))
		wantHeld(t, l, 4, 5)
	}
}

func TestMirrorCutsWhatItHoldsOnlyOnce(t *testing.T) {
	_, l, w := heldMirror(t)
	must(t, w.Release(4))
	truncate := func(f *Follower, offset int64) error { return f.Truncate(offset, func(int64) error { return nil }) }
	for _, first := range []bool{true, false} {
		if cut, err := w.Cut([16]byte{1}, truncate); err != nil || cut != first {
			t.Fatalf("Cut returned %v and %v, want %v", cut, err, first)
		}
		if got := mustStop(t, w, 1); got.Fork != 5 || len(got.Aborted) != 1 || got.Aborted[0].FirstOffset != 4 {
			t.Fatalf("stopped as %+v", got)
		}
	}
	must(t, l.Flush())
	wantHeld(t, l, 7, 7)
}
