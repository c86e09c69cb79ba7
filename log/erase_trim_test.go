package log

import (
	"bytes"
	"errors"
	"slices"
	"testing"
	"time"

	"gregor/log/batch"
)

// trimmedLog has a closed segment with three batches of three records, and starts at an offset in it.
func trimmedLog(t *testing.T, start int64) (l scrubLog, records []byte) {
	records = leaders(t, 0, 0, 3, 6)
	l = newScrubLog(t, newFS(t), false, records, leaders(t, 0, 9))
	must(t, l.MoveStart(start))
	return l, records
}

func mustDropTrimmed(t *testing.T, l *Log) {
	t.Helper()
	if _, found, err := l.Trimmed(); !found {
		t.Fatalf("the log has nothing to erase, error %v", err)
	}
	if done, err := l.DropTrimmed(t.Context(), l.StartOffset(), l.RecoveryPoint()); !done {
		t.Fatalf("the segment is not written again, error %v", err)
	}
	if s, found, err := l.Trimmed(); found || err != nil {
		t.Fatalf("segment %+v still counts as trimmed, error %v", s, err)
	}
}

func TestTrimInsideABatchCutsIt(t *testing.T) {
	for start := int64(1); start < 9; start++ {
		l, _ := trimmedLog(t, start)
		crc, err := storedCRC(bytes.NewReader(readAll(t, l.Log, start, ToLogEnd)[0]), 0)
		must(t, err)
		if s, _, _ := l.Trimmed(); s.Certain != (start%3 != 0) {
			t.Errorf("at start %d, the segment is %+v", start, s)
		}
		mustDropTrimmed(t, l.Log)
		if first, err := l.SegmentAt(start).segment.firstRecord(0); first != start || err != nil {
			t.Errorf("at start %d, the first record in the file is %d, error %v", start, first, err)
		}
		if has, err := l.HasBatch(start, crc); !has {
			t.Errorf("at start %d, the first batch is taken for another one, error %v", start, err)
		}
		if has, _ := l.HasBatch(9, crc+1); has {
			t.Errorf("at start %d, a later batch passes with any checksum", start)
		}
	}
}

func TestOnlyRecordsBelowTheNotedTrimMakeItCertain(t *testing.T) {
	l, _ := trimmedLog(t, 3)
	l.NoteTrim(3)
	if s, _, _ := l.Trimmed(); !s.Certain {
		t.Errorf("after a trim, the segment is %+v", s)
	}
	mustDropTrimmed(t, l.Log)
	must(t, l.MoveStart(6))
	if s, found, _ := l.Trimmed(); !found || s.Certain {
		t.Errorf("after the leader's retention, the segment is %+v", s)
	}
}

func TestTrimmedRecordsGoBeforeATransactionEnds(t *testing.T) {
	l := mustOpen(t, options(newFS(t)))
	t.Cleanup(l.Abandon)
	mustAppend(t, l, inTransaction(t, 1, 0))
	start := l.EndOffset()
	mustAppend(t, l, inTransaction(t, 1, int32(start)))
	must(t, errors.Join(l.Roll(0), l.Flush(), l.MoveStart(start)))
	mustDropTrimmed(t, l)
	if l.LastStable() != start {
		t.Errorf("the last stable offset is %d, although the transaction at %d is open", l.LastStable(), start)
	}
	endTransaction(t, l, 1, false)
	if aborted, err := l.AbortedIn(start, l.EndOffset()); len(aborted) != 1 {
		t.Errorf("the aborted transactions are %v, error %v", aborted, err)
	}
}

func TestTrimPastDamageErasesIt(t *testing.T) {
	for _, damaged := range []int{0, 1} {
		l, records := trimmedLog(t, 6)
		l.flip(l.SegmentAt(0), logExt, (damaged+1)*len(records)/3-1, 1)
		mustDropTrimmed(t, l.Log)
		if got := l.file(l.SegmentAt(0), logExt); !bytes.HasSuffix(got, records[2*len(records)/3:]) {
			t.Errorf("with batch %d damaged, the records above the start have changed", damaged)
		}
	}
}

func TestDropTrimmedSaysWhatItWaitsFor(t *testing.T) {
	l, _ := trimmedLog(t, 4)
	if done, err := l.DropTrimmed(t.Context(), 4, 6); done || !errors.Is(err, ErrNotYet) {
		t.Errorf("below the end of the segment: done is %v, error %v", done, err)
	}
}

// The backup, or a replica that has yet to erase the trimmed records, has other bytes than those that were damaged.
func TestPatchOfABatchThatWasCut(t *testing.T) {
	for _, start := range []int64{3, 4} {
		l, records := trimmedLog(t, start)
		mustDropTrimmed(t, l.Log)
		id := l.SegmentAt(start)
		want := l.file(id, logExt)
		for pos := batch.CRCPos; pos < len(want)-len(records)/3; pos++ {
			l.flip(id, logExt, pos, 0xff)
		}
		found := l.scrub(id).Damage
		if len(found) != 1 {
			t.Fatalf("at start %d, the damage is %+v", start, found)
		}
		must(t, l.Patch(found[0], between(records, found[0])))
		if !slices.Equal(l.file(id, logExt), want) {
			t.Errorf("at start %d, the patch has not restored the segment", start)
		}
	}
}

func TestDamageInACutBatchIsReportedForRepair(t *testing.T) {
	l, _ := trimmedLog(t, 4)
	mustDropTrimmed(t, l.Log)
	l.flip(l.SegmentAt(4), logExt, 2*batch.HeaderSize+10, 1)
	_, _, err := l.Trimmed()
	if l.damage.suspicion.segment.Load() != l.SegmentAt(4).segment {
		t.Errorf("the segment is not suspect after the error %v", err)
	}
}

// A follower's segment is still written when the leader's retention passes its first records.
func TestRecordsWithoutTimestampsHaveTheAgeOfTheirSegment(t *testing.T) {
	o, clock := options(newFS(t)), newClock()
	o.Now = clock.Now
	l := mustOpen(t, o)
	t.Cleanup(l.Abandon)
	begun := clock.Now().UnixMilli()
	for range 2 {
		mustAppend(t, l, batchOf(t, 1, 10, noTime, batch.Options{}))
		clock.advance(time.Hour)
	}
	must(t, errors.Join(l.Flush(), l.MoveStart(1)))
	if s, found, err := l.Trimmed(); !found || s.NewestMs != begun {
		t.Errorf("the segment was begun at %d, but is %+v, error %v", begun, s, err)
	}
}
