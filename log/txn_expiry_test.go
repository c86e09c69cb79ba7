package log

import (
	"encoding/hex"
	"math"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"gregor/log/batch"
	"gregor/log/producer"
	"gregor/log/vfs"
)

// clusterOptions has a wall clock that stands still. Only letPass makes producers idle.
func clusterOptions(t *testing.T) Options {
	o := options(newFS(t))
	o.Now = newClock().Now
	o.Earliest = o.Now
	return o
}

func letPass(t *testing.T, l *Log, d time.Duration) {
	t.Helper()
	l.opened = l.opened.Add(-d)
	must(t, l.Tick())
}

func produceAs(t *testing.T, l *Log, id, timestamp int64) Appended {
	t.Helper()
	return mustAppend(t, l, batchOf(t, 1, 10, timestamp, batch.Options{Producer: &batch.Producer{ID: id}}))
}

func wantProducers(t *testing.T, l *Log, want ...int64) {
	t.Helper()
	var got []int64
	for _, p := range l.Producers() {
		got = append(got, p.ProducerID)
	}
	if !slices.Equal(got, want) || l.ProducerCount() != int64(len(want)) {
		t.Fatalf("got the producers %v, counted as %d; want %v", got, l.ProducerCount(), want)
	}
}

const farFuture = math.MaxInt64 / 2

func TestIdleTimesSurviveARestart(t *testing.T) {
	for name, clean := range map[string]bool{"stop": true, "crash": false} {
		t.Run(name, func(t *testing.T) {
			o := clusterOptions(t)
			l := mustOpen(t, o)
			restart := func() {
				must(t, l.Flush())
				if clean {
					must(t, l.Close())
				}
				l.Abandon()
				l = mustOpen(t, reopened(o, l, clean))
			}
			produceAs(t, l, 1, farFuture)
			letPass(t, l, 10*time.Hour)
			produceAs(t, l, 2, farFuture)
			letPass(t, l, 10*time.Hour)
			produceAs(t, l, 3, 1)
			letPass(t, l, 5*time.Hour)
			restart()
			wantProducers(t, l, 2, 3)
			if got := l.ProducersExpiredBelow(); got != 1 {
				t.Errorf("producers have expired below %d, want 1", got)
			}
			letPass(t, l, 8*time.Hour)
			restart()
			wantProducers(t, l, 2, 3)
			letPass(t, l, 2*time.Hour)
			wantProducers(t, l, 3)
			if !produceAs(t, l, 3, 1).Duplicate {
				t.Error("a retry with an old timestamp was appended again")
			}
			letPass(t, l, 10*time.Hour)
			restart()
			wantProducers(t, l)
		})
	}
}

func TestIdleTimesSurviveWithoutTheRecords(t *testing.T) {
	o := clusterOptions(t)
	l := mustOpen(t, o)
	produceAs(t, l, 1, 1)
	must(t, l.Flush())
	retain(t, l, Retention{Ms: 1, Bytes: -1})
	must(t, l.DeleteBelowStart())
	letPass(t, l, 23*time.Hour)
	must(t, l.Close())
	l = mustOpen(t, reopened(o, l, true))
	if l.Size() != 0 {
		t.Fatal("the record was not deleted")
	}
	wantProducers(t, l, 1)
	letPass(t, l, 2*time.Hour)
	wantProducers(t, l)
}

// withExpiredProducers returns a log in which 1 and 2 have expired, 3 has a transaction open, and 4 is recent.
func withExpiredProducers(t *testing.T) *Log {
	l := mustOpen(t, clusterOptions(t))
	mustAppend(t, l, batchOf(t, 1, 10, 1, batch.Options{Producer: &batch.Producer{ID: 3}, Transactional: true}))
	produceAs(t, l, 1, farFuture)
	mustAppend(t, l, batchOf(t, 1, 10, 1, batch.Options{Producer: &batch.Producer{ID: 2}, Transactional: true}))
	_, err := l.AppendMarker(producer.Marker{ProducerID: 2}, 0)
	must(t, err)
	letPass(t, l, 20*time.Hour)
	produceAs(t, l, 4, 1)
	letPass(t, l, 5*time.Hour)
	wantProducers(t, l, 3, 4)
	return l
}

func TestACopyLeavesExpiredProducersOut(t *testing.T) {
	leader, l := withExpiredProducers(t), mustOpen(t, clusterOptions(t))
	f := l.Follow(1)
	f.ExpireProducersBelow(leader.ProducersExpiredBelow())
	mustFollow(t, f, stored(t, leader))
	wantProducers(t, l, 3, 4)
	if got := l.OpenTransactions(); len(got) != 1 || got[0].ProducerID != 3 {
		t.Errorf("got the open transactions %+v", got)
	}

	must(t, f.Truncate(4, noCheckpoints)) // reads the batches again
	must(t, l.Tick())
	wantProducers(t, l, 3)
}

func TestAnUnfinishedCopyRemembersItsOwnProducers(t *testing.T) {
	l := mustOpen(t, clusterOptions(t))
	f := l.Follow(1)
	f.ExpireProducersBelow(1000)
	mustFollow(t, f, leaders(t, 1, 0))
	must(t, l.Lead(2, NoLimit))
	produceAs(t, l, 7, 1)
	must(t, l.Tick())
	if !produceAs(t, l, 7, 1).Duplicate {
		t.Error("a retry was appended again")
	}
}

func TestIdleTimesKeepTheirBytes(t *testing.T) {
	const want = "0001b358b44400000002" +
		"ffffffffffffffffffffffffffffffffffffffffffff000000000000018bd542b280000000000000000000000001" +
		"0000000000000002000000000000ffffffffffffffff00000000000000000112a880000000000000000000000001"
	o, now := options(newFS(t)), newClock()
	o.Now = now.Now
	l := mustOpen(t, o)
	produceAs(t, l, 1, 1)
	now.advance(20 * time.Hour)
	produceAs(t, l, 2, 1)
	now.advance(5 * time.Hour)
	must(t, l.Tick())
	got, err := vfs.ReadFile(o.FS, filepath.Join(o.Dir, fileName(2, batchesExt)), 1000)
	if err != nil || hex.EncodeToString(got) != want {
		t.Errorf("got %x, %v", got, err)
	}
}

func TestOpenTransactionsDoNotCopyOtherProducers(t *testing.T) {
	l := withExpiredProducers(t)
	for id := range int64(1000) {
		produceAs(t, l, 10+id, 1)
	}
	if got := l.OpenTransactions(); len(got) != 1 || cap(got) > 2 {
		t.Errorf("got %+v, in a list for %d", got, cap(got))
	}
}
