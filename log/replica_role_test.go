package log

import (
	"errors"
	"testing"

	"gregor/log/batch"
	"gregor/log/producer"
	"gregor/log/vfs/faultfs"
)

func wantHigh(t *testing.T, l *Log, want int64) {
	t.Helper()
	if got := l.HighWatermark(); got != want {
		t.Fatalf("high watermark is %d, want %d", got, want)
	}
}

func wantErr(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("error is %v, want %v", err, want)
	}
}

func TestHighWatermarkIsTheSmallerOfLimitAndDurableEnd(t *testing.T) {
	o := options(newFS(t))
	o.Config.SegmentBytes = 700
	l := mustOpen(t, o)
	defer l.Abandon()
	must(t, l.Lead(0, 0))
	want := fill(t, l, 10)
	durable, high := &wakes{}, &wakes{}
	l.Watch(durable, 30, ToDurableEnd)
	l.Watch(high, 30, ToHighWatermark)
	l.LimitHighWatermark(6)
	wantHigh(t, l, 0)
	must(t, l.Flush())
	if l.DurableEnd() != 30 || durable.count() != 1 {
		t.Fatalf("durable end %d with %d wakes, want 30 and 1", l.DurableEnd(), durable.count())
	}
	sameBatches(t, readAll(t, l, 0, ToDurableEnd), want, 0, 30)
	for limit := int64(6); limit < 30; limit++ { // also inside batches and at the ends of segments
		l.LimitHighWatermark(limit)
		l.LimitHighWatermark(1)
		wantHigh(t, l, limit)
		sameBatches(t, readAll(t, l, 0, ToHighWatermark), want, 0, limit/3*3)
	}
	l.LimitHighWatermark(NoLimit)
	wantHigh(t, l, 30)
	if high.count() != 1 {
		t.Fatalf("%d wakes at the high watermark, want 1", high.count())
	}
}

func TestLimitNeedsNoRead(t *testing.T) {
	seam := faultfs.New(newFS(t))
	l := mustOpen(t, options(seam))
	defer l.Abandon()
	must(t, l.Lead(0, 0))
	want := fill(t, l, 2*maxBatchEnds)
	must(t, l.Flush())
	seam.Record()
	l.LimitHighWatermark(3) // its position is forgotten
	l.LimitHighWatermark(l.EndOffset() - 3)
	if calls := seam.Transcript(); len(calls) > 0 || l.high.load().pos == unknownPos {
		t.Fatalf("calls %v, high watermark %+v", calls, l.high.load())
	}
	sameBatches(t, readAll(t, l, 0, ToHighWatermark), want, 0, l.EndOffset()-3)
}

func TestLastStableFollowsTheLimit(t *testing.T) {
	l := mustOpen(t, options(newFS(t)))
	defer l.Abandon()
	must(t, l.Lead(0, 1))
	mustAppend(t, l, inTransaction(t, 1, 0))
	_, err := l.AppendMarker(producer.Marker{ProducerID: 1, Commit: true}, 0)
	must(t, errors.Join(err, l.Flush()))
	if l.LastStable() != 0 {
		t.Fatalf("last stable offset is %d before the marker is replicated", l.LastStable())
	}
	l.LimitHighWatermark(2)
	if l.LastStable() != 2 {
		t.Fatalf("last stable offset is %d, want 2", l.LastStable())
	}
}

// A follower raises its high watermark first, and its last stable offset after it has released the lock.
func TestNewLeaderHasTheLastStableOfItsHighWatermark(t *testing.T) {
	l := mustOpen(t, options(newFS(t)))
	defer l.Abandon()
	must(t, l.Lead(0, 0))
	mustAppend(t, l, inTransaction(t, 1, 0))
	_, err := l.AppendMarker(producer.Marker{ProducerID: 1, Commit: true}, 0)
	must(t, errors.Join(err, l.Flush()))
	l.Follow(1)
	l.flush.Lock()
	l.setLimit(2)
	l.flush.Unlock()
	must(t, l.Lead(2, 0))
	if l.LastStable() != 2 {
		t.Fatalf("last stable offset is %d, but the previous leader has reported 2", l.LastStable())
	}
}

func TestCommittedIsBoundToTheLeadership(t *testing.T) {
	l := mustOpen(t, options(newFS(t)))
	defer l.Abandon()
	check := func(a Appended, want bool, err error) {
		t.Helper()
		if got, gotErr := l.Committed(a); got != want || !errors.Is(gotErr, err) {
			t.Fatalf("Committed(%d) = %v, %v; want %v, %v", a.LastOffset, got, gotErr, want, err)
		}
	}
	for epoch := int32(0); epoch < 6; epoch += 3 {
		must(t, l.Lead(epoch, 0))
		first := mustAppend(t, l, batchOf(t, 1, 1, 0, batch.Options{}))
		second := mustAppend(t, l, batchOf(t, 1, 1, 0, batch.Options{}))
		must(t, l.Flush())
		check(first, false, nil)
		must(t, l.Lead(epoch+1, first.LastOffset+1))
		check(first, true, nil)

		w := &wakes{}
		l.Watch(w, second.LastOffset+1, ToHighWatermark)
		f := l.Follow(epoch + 2)
		l.LimitHighWatermark(NoLimit)
		wantHigh(t, l, first.LastOffset+1)
		must(t, f.SetHighWatermark(100))
		wantHigh(t, l, l.EndOffset())
		check(first, true, nil)
		check(second, false, ErrNotLeader)
		if w.count() != 1 {
			t.Fatalf("%d wakes, want 1", w.count())
		}
	}
}

func TestRolesExcludeEachOther(t *testing.T) {
	l := mustOpen(t, options(newFS(t)))
	defer l.Abandon()
	old := l.Follow(1)
	_, err := appendTo(l, batchOf(t, 1, 1, 0, batch.Options{}), 1)
	wantErr(t, err, ErrNotLeader)
	_, err = l.AppendMarker(producer.Marker{ProducerID: 1}, 1)
	wantErr(t, err, ErrNotLeader)
	_, err = l.AppendSet(1, nil)
	wantErr(t, err, ErrNotLeader)

	replaced := l.Follow(2)
	must(t, l.Lead(3, NoLimit))
	fill(t, l, 1) // asks for epoch 0
	for _, f := range []*Follower{old, replaced} {
		_, appendErr := f.Append(nil, CopyOptions{})
		_, startErr := f.MoveStart(1)
		for _, err := range []error{appendErr, startErr, f.SetHighWatermark(1), f.Truncate(0, nil), f.Truncate(9, nil),
			f.StartOver(9, nil)} {
			wantErr(t, err, ErrNotFollower)
		}
	}
	if e := entryAt(readAll(t, l, 0, ToLogEnd)[0], 0); e.LeaderEpoch != 3 {
		t.Fatalf("batch has epoch %d, want 3", e.LeaderEpoch)
	}
}

// A broker changes the roles of thousands of partitions at once.
func TestChangesOfRoleTouchNoFile(t *testing.T) {
	seam := faultfs.New(newFS(t))
	o := options(seam)
	l := mustOpen(t, o)
	fill(t, l, 1)
	seam.Record()
	must(t, l.Lead(4, 0))
	if epoch, end, _ := l.EpochEnd(3); epoch != 0 || end != 3 {
		t.Fatalf("epoch 3 ends with epoch %d at %d, want 0 and 3", epoch, end)
	}
	must(t, l.Follow(5).Truncate(3, nil))
	if epoch, _ := l.LatestEpoch(); epoch != 0 {
		t.Fatalf("epoch %d has no records and is still known", epoch)
	}
	must(t, l.Lead(6, 0))
	if calls := seam.Transcript(); len(calls) > 0 {
		t.Fatalf("calls: %v", calls)
	}
	fill(t, l, 1)
	must(t, l.Close())
	if stored, err := l.readEpochs(&inventory{epochs: true}); len(stored) != 2 || stored[1] != (EpochStart{6, 3}) {
		t.Fatalf("checkpoint has %v, %v", stored, err)
	}
}

func TestReplicatedLogOpensAtItsCheckpoint(t *testing.T) {
	for _, clean := range []bool{true, false} {
		o := options(newFS(t))
		l := mustOpen(t, o)
		want := fill(t, l, 5)
		must(t, l.Close())
		o.Replicated, o.HighWatermark = true, 6
		l = mustOpen(t, reopened(o, l, clean))
		must(t, l.Flush())
		wantHigh(t, l, 6)
		sameBatches(t, readAll(t, l, 0, ToLastStable), want, 0, 6)
		_, err := l.Retain(t.Context(), Retention{Ms: 0, Bytes: 0})
		if err != nil || l.StartOffset() != 0 {
			t.Fatalf("retention went past the high watermark, to %d: %v", l.StartOffset(), err)
		}
		must(t, l.Lead(1, NoLimit))
		wantHigh(t, l, 15)
		must(t, l.Close())
	}
}
