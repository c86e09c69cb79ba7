package log

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"testing"

	"gregor/log/compact"
	"gregor/log/producer"
)

// abortedLog has an aborted record of producer 1 at offset 0 and its marker at offset 1, each in a segment of its own,
// and then a committed transaction.
func abortedLog(t *testing.T, reopen bool) *Log {
	o := options(newFS(t))
	o.Config.SegmentBytes = int64(len(inTransaction(t, 1, 0)))
	l := mustOpen(t, o)
	mustAppend(t, l, inTransaction(t, 1, 0))
	_, err := l.AppendMarker(producer.Marker{ProducerID: 1}, 0)
	must(t, err)
	for sequence := range int32(2) {
		mustAppend(t, l, inTransaction(t, 2, sequence))
	}
	_, err = l.AppendMarker(producer.Marker{ProducerID: 2, Commit: true}, 0)
	must(t, err)
	must(t, l.Flush())
	if reopen { // the transaction index is then read from its file
		must(t, l.Close())
		l = mustOpen(t, reopened(o, l, true))
	}
	t.Cleanup(func() { l.Abandon() })
	return l
}

// The log changes after the records are found, and before their transactions are looked up.
func TestFetchIsOfOneMoment(t *testing.T) {
	changes := map[string]func(*testing.T, *Log){
		"retention":  func(t *testing.T, l *Log) { must(t, l.AdvanceStart(3)) },
		"truncation": func(t *testing.T, l *Log) { must(t, l.TruncateTo(1)) },
		"compaction": func(t *testing.T, l *Log) {
			_, err := l.Clean(t.Context(), CleanOptions{Bound: 4, Index: compact.Limits{Bytes: 4096, Load: 0.9}})
			must(t, err)
		},
	}
	for name, change := range changes {
		for _, reopen := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/reopened=%v", name, reopen), func(t *testing.T) {
				l, changed := abortedLog(t, reopen), false
				trim := func(s Slice) (size int, transactional bool, _ error) {
					if !changed {
						changed = true
						change(t, l)
					}
					return s.Size, true, nil
				}
				out, err := l.Fetch(FetchRequest{MaxBytes: math.MaxInt, Limit: ToLastStable, Aborted: true, Trim: trim})
				defer out.Release()
				if !changed {
					t.Fatalf("the read has found no records: %v", err)
				}
				if errors.Is(err, ErrOffsetOutOfRange) && l.StartOffset() > 0 {
					return
				}
				must(t, err)
				listed := slices.ContainsFunc(out.Aborted, func(a AbortedTxn) bool { return a.ProducerID == 1 })
				for h, err := range out.Headers() {
					must(t, err)
					if h.TransactionalProducer == 1 && !h.Control && !listed {
						t.Errorf("offset %d was not committed, but the aborted transactions are %v", h.BaseOffset, out.Aborted)
					}
					if h.BaseOffset < out.LogStart || h.LastOffset >= out.LastStable {
						t.Errorf("offset %d comes with the watermarks %+v", h.BaseOffset, out.Watermarks)
					}
				}
			})
		}
	}
}

// A reader at the end meets appends, rolls and markers.
func TestFetchAtTheEndAgreesWithItsWatermarks(t *testing.T) {
	const transactions = 300
	o := options(newFS(t))
	o.Config.SegmentBytes, o.Config.FlushMessages = 300, math.MaxInt64
	l := mustOpen(t, o)
	defer l.Abandon()
	var readers sync.WaitGroup
	defer readers.Wait()
	for _, limit := range []ReadLimit{ToHighWatermark, ToLastStable, ToLogEnd} {
		readers.Go(func() {
			grown := make(Signal, 1)
			for next := int64(0); next < 2*transactions && !t.Failed(); {
				out, err := l.Fetch(FetchRequest{Offset: next, MaxBytes: math.MaxInt, Limit: limit, Aborted: true})
				empty := out.Size == 0
				for h, headerErr := range out.Headers() {
					next, err = h.LastOffset+1, errors.Join(err, headerErr)
				}
				out.Release()
				ordered := out.LogStart <= out.LastStable && out.LastStable <= out.HighWatermark
				if err != nil || !ordered || next > out.End || (empty && next < out.End) {
					t.Errorf("limit %d: the records end at %d (none: %v), the read at %d, with %+v and the error %v",
						limit, next, empty, out.End, out.Watermarks, err)
				}
				if empty && !l.Watch(grown, next+1, limit) {
					<-grown
				}
			}
		})
	}
	for sequence := range int32(transactions) {
		mustAppend(t, l, inTransaction(t, 1, sequence))
		_, err := l.AppendMarker(producer.Marker{ProducerID: 1, Commit: sequence%2 == 0}, 0)
		must(t, err)
	}
}
