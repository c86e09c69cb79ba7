package log

import (
	"path/filepath"
	"testing"

	"gregor/log/batch"
	"gregor/log/producer"
)

// TestSnapshotBelowLog: a power cut took the producer snapshot at the base of a segment, and then the segments before went. The snapshot that is left is older than what
// went with them: it knows neither the marker of a transaction nor the last sequences.
func TestSnapshotBelowLog(t *testing.T) {
	mem := newFS(t)
	o := options(mem)
	o.Config = Config{SegmentBytes: 2000, SegmentMs: 1 << 60}
	l := mustOpen(t, o)
	of := func(id int64, seq int32, txn bool) []byte {
		return batchOf(t, 1, 10, o.Now().UnixMilli(), batch.Options{Producer: &batch.Producer{ID: id, Sequence: seq}, Transactional: txn})
	}
	mustAppend(t, l, of(1, 0, true))
	mustAppend(t, l, of(2, 0, false))
	l.mu.Lock()
	l.snapshots.since = snapshotEvery
	l.mu.Unlock()
	must(t, l.Tick())
	_, err := l.AppendMarker(producer.Marker{ProducerID: 1, Commit: true}, 0)
	must(t, err)
	mustAppend(t, l, of(2, 1, false))
	for len(*l.list.Load()) == 1 {
		fill(t, l, 1)
	}
	base := l.list.Load().active().base
	must(t, l.Flush())
	l.Abandon()
	must(t, mem.Remove(filepath.Join(testDir, fileName(base, snapshotExt))))

	l = mustOpen(t, o)
	must(t, l.Flush())
	must(t, l.AdvanceStart(base))
	l.Abandon()

	o.LogStart, o.RecoveryPoint = base, base
	l = mustOpen(t, o)
	must(t, l.Flush())
	if l.LastStable() != l.EndOffset() {
		t.Errorf("the last stable offset stays at %d, the end is %d", l.LastStable(), l.EndOffset())
	}
	b := of(2, 2, false)
	if _, err := appendTo(l, b, 0); err != nil {
		t.Errorf("the next batch of a producer: %v", err)
	}
	must(t, l.Close())
}
