package log

import (
	"bytes"
	"errors"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
	"time"

	"gregor/internal/testkit/seedtest"
	"gregor/internal/testkit/shorttest"
	"gregor/log/batch"
	"gregor/log/compact"
	"gregor/log/producer"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// sourceEpoch is above every local epoch of these tests.
const sourceEpoch = 99

func leadMirror(t *testing.T, l *Log, epoch int32) *MirrorWriter {
	t.Helper()
	l.SetMirror(true)
	must(t, l.Lead(epoch, NoLimit))
	w, err := l.OpenMirror(epoch)
	must(t, err)
	return w
}

func mustMirror(t *testing.T, w *MirrorWriter, batches ...[]byte) {
	t.Helper()
	_, err := w.Append(slices.Concat(batches...))
	must(t, err)
}

func mustStop(t *testing.T, w *MirrorWriter, id byte) Stopped {
	t.Helper()
	stopped, err := w.Stop(StopOptions{ID: [16]byte{id}})
	must(t, err)
	return stopped
}

// atSource makes a batch of one record with a key of its own, which compaction therefore keeps.
func atSource(offset int64, p *batch.Producer, transactional bool) []byte {
	var w batch.Builder
	w.Reset(batch.Options{BaseOffset: offset, LeaderEpoch: sourceEpoch, Producer: p, Transactional: transactional})
	w.Append(1000, []byte{byte(offset)}, []byte("value"))
	b, _ := w.Finish(nil)
	return b
}

func TestMirrorChangesOnlyTheEpoch(t *testing.T) {
	fsys := newFS(t)
	l := mustOpen(t, options(fsys))
	w := leadMirror(t, l, 3)
	all := func(epoch int32) []byte {
		return slices.Concat(oldMessages(0, 5, 6), oldMessages(1, 9), leaders(t, epoch, 20, 1<<33, 1<<40))
	}
	mustMirror(t, w, all(sourceEpoch))
	must(t, w.SkipTo(1<<41))
	must(t, l.Flush())
	l = mustOpen(t, options(fsys.CrashClone(rng(1), crashfs.LoseAll())))
	if got := stored(t, l); !bytes.HasPrefix(got, all(3)) || l.EndOffset() != 1<<41 {
		t.Fatalf("after a power cut the log ends at %d and has\n%x, want\n%x", l.EndOffset(), got, all(3))
	}
	for _, s := range *l.list.Load() {
		if found, err := l.Scrub(SegmentID{segment: s}, ScrubOptions{}); err != nil || len(found.Damage) > 0 {
			t.Errorf("a gap in segment %d counts as damage: %+v, %v", s.base, found, err)
		}
	}
}

func TestMirrorHasOneWriter(t *testing.T) {
	for name, void := range map[string]func(*Log, *MirrorWriter){
		"close":     func(_ *Log, w *MirrorWriter) { w.Close() },
		"open":      func(l *Log, _ *MirrorWriter) { leadMirror(t, l, 1) },
		"epoch":     func(l *Log, _ *MirrorWriter) { must(t, l.Lead(2, NoLimit)) },
		"follow":    func(l *Log, _ *MirrorWriter) { l.Follow(1); must(t, l.Lead(1, NoLimit)) },
		"promotion": func(l *Log, _ *MirrorWriter) { l.SetMirror(false); l.SetMirror(true) },
	} {
		l := mustOpen(t, options(newFS(t)))
		w := leadMirror(t, l, 1)
		var errs [5]error
		_, errs[0] = appendTo(l, atSource(0, nil, false), 1)
		_, errs[1] = l.AppendMarker(producer.Marker{ProducerID: 1}, 1)
		_, errs[2] = l.AppendSet(1, func(int64) ([]byte, error) { return oldMessages(1, 0), nil })
		void(l, w)
		_, errs[3] = w.Append(atSource(0, nil, false))
		_, errs[4] = w.Stop(StopOptions{})
		for i, err := range errs {
			if !errors.Is(err, ErrNotLeader) || l.EndOffset() != 0 {
				t.Errorf("%s: write %d ended with %v, and the log at %d", name, i, err, l.EndOffset())
			}
		}
	}
}

func TestClientsCannotResetProducers(t *testing.T) {
	l := mustOpen(t, options(newFS(t)))
	_, markerErr := l.AppendMarker(producer.Marker{ProducerID: batch.ResetProducerID}, 0)
	_, batchErr := appendTo(l, inTransaction(t, batch.ResetProducerID, 0), 0)
	if !errors.Is(markerErr, batch.ErrInvalid) || !errors.Is(batchErr, batch.ErrInvalid) {
		t.Fatal(markerErr, batchErr)
	}
}

// sourceProducers has an idempotent producer, one with a high epoch, and two open transactions.
func sourceProducers() [][]byte {
	return [][]byte{
		atSource(0, &batch.Producer{ID: 1}, false), atSource(1, &batch.Producer{ID: 2, Epoch: 9}, false),
		atSource(2, &batch.Producer{ID: 3}, true), atSource(3, &batch.Producer{ID: 4, Epoch: 2}, true),
	}
}

func wantStopped(t *testing.T, got Stopped) {
	t.Helper()
	aborted := []StoppedTxn{{ProducerID: 3, FirstOffset: 2}, {ProducerID: 4, FirstOffset: 3}}
	if want := (Stopped{Fork: 4, End: 7, Aborted: aborted}); !reflect.DeepEqual(got, want) {
		t.Fatalf("got %+v, want %+v", got, want)
	}
}

// collide writes as local producers that have the ids of sourceProducers.
func collide(t *testing.T, l *Log) {
	t.Helper()
	l.SetMirror(false)
	must(t, errors.Join(l.Lead(50, NoLimit), l.Flush()))
	if known := l.Producers(); len(known) > 0 || l.LastStable() != l.EndOffset() {
		t.Fatalf("the log knows %+v, and is stable up to %d of %d", known, l.LastStable(), l.EndOffset())
	}
	for id := range int64(5) {
		end := l.EndOffset()
		for _, retry := range []bool{false, true} {
			if a := mustAppend(t, l, atSource(0, &batch.Producer{ID: id}, false)); a.Duplicate != retry || a.BaseOffset != end {
				t.Fatalf("producer %d, retry %t: got %+v at offset %d", id, retry, a, end)
			}
		}
	}
}

func replicaOf(t *testing.T, records []byte) (*Log, *Follower) {
	l := mustOpen(t, options(newFS(t)))
	f := l.Follow(1)
	mustFollow(t, f, records)
	return l, f
}

func reopenWithout(t *testing.T, o Options, l *Log, exts ...string) *Log {
	must(t, l.Close())
	files, err := o.FS.List(testDir)
	must(t, err)
	for _, f := range files {
		if slices.Contains(exts, filepath.Ext(f.Name())) {
			must(t, o.FS.Remove(filepath.Join(testDir, f.Name())))
		}
	}
	return mustOpen(t, reopened(o, l, true))
}

func TestResetMarkerPreventsCollisions(t *testing.T) {
	for _, name := range []string{"leader", "snapshot", "batches", "follower", "truncated", "compacted"} {
		t.Run(name, func(t *testing.T) {
			o, clock := options(newFS(t)), newClock()
			o.Now, o.Config = clock.Now, Config{SegmentBytes: 200, Compacted: true}
			l := mustOpen(t, o)
			w := leadMirror(t, l, 1)
			mustMirror(t, w, sourceProducers()...)
			wantStopped(t, mustStop(t, w, 1))
			l.SetMirror(false)
			for range 4 {
				mustAppend(t, l, atSource(100, nil, false))
			}
			must(t, l.Flush())
			switch name {
			case "snapshot":
				l = reopenWithout(t, o, l)
			case "batches":
				l = reopenWithout(t, o, l, snapshotExt, batchesExt)
			case "follower":
				l, _ = replicaOf(t, stored(t, l))
			case "truncated":
				must(t, l.Follow(2).Truncate(8, noCheckpoints))
			case "compacted":
				for range 5 {
					mustAppend(t, l, batchOf(t, 1, 100, 1000, batch.Options{}))
					must(t, l.Flush())
					_, err := l.Clean(t.Context(), CleanOptions{Bound: l.RecoveryPoint(), DeleteRetentionMs: 1,
						Index: compact.Limits{Bytes: 1 << 16, Load: 0.9}, BufferBytes: 512})
					must(t, err)
					clock.advance(48 * time.Hour)
					must(t, l.Tick())
				}
				if n := bytes.Count(stored(t, l), []byte(StopHeader)); n != 1 {
					t.Fatalf("compaction has left %d markers, want only the reset marker", n)
				}
				l, _ = replicaOf(t, stored(t, l))
			}
			collide(t, l)
		})
	}
}

func TestSearchForRetriesEndsAtTheResetMarker(t *testing.T) {
	o := options(newFS(t))
	l := mustOpen(t, o)
	w := leadMirror(t, l, 1)
	mustMirror(t, w, sourceProducers()...)
	mustStop(t, w, 1)
	l.SetMirror(false)
	mustAppend(t, l, atSource(0, &batch.Producer{ID: 1, Sequence: 1}, false))
	l = reopenWithout(t, o, l, batchesExt)
	if a, err := appendTo(l, atSource(0, &batch.Producer{ID: 1}, false), 1); !errors.Is(err, producer.ErrOutOfOrder) {
		t.Fatalf("a batch that was never stored got %+v, %v", a, err)
	}
}

func TestNextLeaderFinishesTheStop(t *testing.T) {
	first := mustOpen(t, options(newFS(t)))
	w := leadMirror(t, first, 1)
	mustMirror(t, w, sourceProducers()...)
	mustStop(t, w, 1)
	batches := readAll(t, first, 0, ToLogEnd)
	const note = "\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00" +
		"\x00\x00\x00\x00\x00\x00\x00\x04" + "\x00\x00\x00\x00\x00\x00\x00\x02"
	if !bytes.HasSuffix(batches[4], []byte("gregor.mirror.stop\x40"+note)) {
		t.Fatalf("the stored form of a marker has changed: %x", batches[4])
	}
	for n := 4; n <= len(batches); n++ {
		l, _ := replicaOf(t, slices.Concat(batches[:n]...))
		wantStopped(t, mustStop(t, leadMirror(t, l, 2), 1))
		collide(t, l)
	}
	// For a mirror of this log, the markers are records of its source.
	w = leadMirror(t, mustOpen(t, options(newFS(t))), 1)
	mustMirror(t, w, batches...)
	if got := mustStop(t, w, 2); got.Fork != 7 || got.End != 8 || got.Aborted != nil {
		t.Fatalf("got %+v", got)
	}
}

func TestMirrorSurvivesAPowerCutAtEveryStep(t *testing.T) {
	for seed := range seedtest.RangeShort(t, 24, 6) {
		disk, random := newFS(t), rng(seed)
		fsys := faultfs.New(disk)
		o := options(fsys)
		o.Config = Config{SegmentBytes: 100 << (seed % 4), Compacted: seed%3 > 0}
		l := mustOpen(t, o)
		var cuts []*crashfs.FS
		fsys.Observe(func(op faultfs.Op) {
			if op.Kind.Changes() {
				cuts = append(cuts, disk.CrashClone(random, crashfs.Random()), disk.CrashClone(random, crashfs.KeepAll()))
			}
		})
		finish := func(l *Log, epoch int32) {
			w := leadMirror(t, l, epoch)
			mustMirror(t, w, sourceProducers()[min(l.EndOffset(), 4):]...)
			wantStopped(t, mustStop(t, w, 1))
			must(t, l.Flush())
		}
		finish(l, 1)
		for _, o.FS = range shorttest.Sample(cuts) {
			l := mustOpen(t, o)
			finish(l, 2)
			if n := len(readAll(t, l, 0, ToLastStable)); n != 7 {
				t.Fatalf("seed %d: %d batches are left of 7", seed, n)
			}
			collide(t, l)
		}
	}
}

func TestFormerMirrorLeaderGivesUpAGap(t *testing.T) {
	for _, next := range []int64{50, 1 << 40} {
		l := mustOpen(t, options(newFS(t)))
		mustMirror(t, leadMirror(t, l, 1), atSource(0, nil, false), atSource(next, nil, false))
		if must(t, l.Follow(2).Truncate(1, noCheckpoints)); l.EndOffset() != 1 {
			t.Fatalf("the log ends at %d, so it could not take the next leader's marker at offset 1", l.EndOffset())
		}
	}
}
