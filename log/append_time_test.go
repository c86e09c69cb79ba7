package log

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"gregor/log/batch"
)

// checkedAt is the time that a batch has from its check, long before the clock of a test.
const checkedAt = 1000

// storedTimes returns the timestamps that a consumer gets from an offset on. It verifies the checksums.
func storedTimes(t *testing.T, l *Log, from int64) (times []int64) {
	t.Helper()
	var reader batch.Reader
	var record batch.Record
	for _, entry := range readAllMagics(t, l, from) {
		must(t, batch.Verify(entry))
		must(t, reader.Reset(entry, 0))
		for reader.Next(&record) {
			times = append(times, record.Timestamp)
		}
		must(t, reader.Err())
	}
	return times
}

// appendAs appends two records with LogAppendTime: as messages, or with magic 2 as a set of two batches.
func appendAs(t *testing.T, l *Log, magic int8, codec batch.Codec) Appended {
	t.Helper()
	appended, err := l.AppendSet(0, func(base int64) ([]byte, error) {
		o := batch.Options{BaseOffset: base, Codec: codec, LogAppendTime: true}
		if magic < 2 {
			return new(batch.Downgrader).Set(nil, batchOf(t, 2, 10, checkedAt, o), batch.SetOptions{Magic: magic, Codec: codec})
		}
		first := batchOf(t, 1, 10, checkedAt, o)
		o.BaseOffset++
		return append(first, batchOf(t, 1, 10, checkedAt, o)...), nil
	})
	must(t, err)
	return appended
}

func TestAppendTimeIsTakenAtTheAppendAndNeverFalls(t *testing.T) {
	p := newTestLog(t, nil)
	var want int64
	for _, step := range []time.Duration{0, time.Second, -time.Hour, time.Minute, 2 * time.Hour} {
		p.clock.advance(step)
		want = max(want, p.clock.Now().UnixMilli())
		check := func(what string, appended Appended, stored int64) {
			t.Helper()
			times := storedTimes(t, p.Log, appended.BaseOffset)
			if appended.Timestamp != want || !slices.Equal(times, []int64{stored, stored}) {
				t.Errorf("%s after a step of %v: reported %d and stored %d, want %d", what, step, appended.Timestamp, times, want)
			}
		}
		for _, codec := range []batch.Codec{batch.None, batch.Gzip} {
			check(fmt.Sprint("magic 0, codec ", codec), appendAs(t, p.Log, 0, codec), noTime)
			check(fmt.Sprint("magic 1, codec ", codec), appendAs(t, p.Log, 1, codec), want)
			check(fmt.Sprint("a set of magic 2, codec ", codec), appendAs(t, p.Log, 2, codec), want)
			for _, size := range []int{0, 1, 333, 70_001} {
				b := batchOf(t, 2, size, checkedAt, batch.Options{Codec: codec, LogAppendTime: true})
				check(fmt.Sprint("a batch of ", len(b), " bytes"), mustAppend(t, p.Log, b), want)
			}
		}
	}
}

func TestDuplicateHasTheStoredAppendTime(t *testing.T) {
	p := newTestLog(t, nil)
	o := batch.Options{LogAppendTime: true, Producer: &batch.Producer{ID: 5}}
	want := p.clock.Now().UnixMilli()
	mustAppend(t, p.Log, batchOf(t, 1, 10, checkedAt, o))
	p.clock.advance(time.Second)
	if got := mustAppend(t, p.Log, batchOf(t, 1, 10, checkedAt, o)); !got.Duplicate || got.Timestamp != want {
		t.Errorf("got %+v, want a duplicate with the time %d", got, want)
	}
}

// Otherwise a producer, or a clock that was once far ahead, would decide the times for good.
func TestAppendTimeIsHeldOnlyByAppendTimesOfOneLeadership(t *testing.T) {
	p := newTestLog(t, nil)
	wantClock := func(when string) {
		t.Helper()
		got := mustAppend(t, p.Log, batchOf(t, 1, 10, checkedAt, batch.Options{LogAppendTime: true})).Timestamp
		if want := p.clock.Now().UnixMilli(); got != want {
			t.Errorf("%s: the append time is %d, want %d", when, got, want)
		}
	}
	mustAppend(t, p.Log, batchOf(t, 1, 10, p.clock.Now().Add(time.Hour).UnixMilli(), batch.Options{}))
	wantClock("after a later CreateTime")

	p.clock.advance(-time.Hour)
	p.Follow(1)
	must(t, p.Lead(2, NoLimit))
	wantClock("in a new leadership")
}
