package history

import (
	"context"
	"fmt"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"gregor/broker/internal/replication/replica"
	"gregor/log/commit"
)

// fakeBroker is what a Recorder reads.
type fakeBroker struct {
	topics   []*replica.Topic
	lags     []Lag
	measured int
	syncs    commit.Stats
}

func (f *fakeBroker) recorder(now func() time.Time) *Recorder {
	return New(Config{
		Topics:   func() []*replica.Topic { return f.topics },
		LogBytes: func([]*replica.Topic) int64 { return 0 },
		Syncs:    func() commit.Stats { return f.syncs },
		Lags: func(context.Context) []Lag {
			f.measured++
			return f.lags
		},
		Now: now,
	})
}

func (f *fakeBroker) add(topics, groups int) {
	for i := range topics {
		f.topics = append(f.topics, &replica.Topic{Name: fmt.Sprint("t", i)})
	}
	for i := range groups {
		f.lags = append(f.lags, Lag{Group: fmt.Sprint("g", i), Records: int64(i), Known: true})
	}
}

// stepped returns a recorder that has taken its first sample, and a function that takes the next.
func (f *fakeBroker) stepped() (*Recorder, func()) {
	now := epoch()
	r := f.recorder(func() time.Time { return now })
	r.Sample(context.Background())
	return r, func() {
		now = now.Add(Interval)
		r.Sample(context.Background())
	}
}

func TestGroupsAreRecordedBeforeAnybodyAsks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var f fakeBroker
		f.add(0, 3)
		r := f.recorder(time.Now)
		r.Start()
		defer r.Stop()
		after := func(d time.Duration) int {
			time.Sleep(d)
			synctest.Wait()
			return f.measured
		}
		if n := after(0); n != 0 || r.Current().HasLag {
			t.Fatalf("lag was measured %d times while the groups were being loaded", n)
		}
		if n, c := after(Interval), r.Current(); n != 1 || !c.HasLag || c.Lag != 3 {
			t.Fatalf("after one interval: %d measurements, %+v", n, c)
		}
		if n := after(time.Minute); n != 7 || len(r.LagTrend("g2").Values) != 7 {
			t.Fatalf("a minute later: %d measurements, %s", n, describe(r.LagTrend("g2")))
		}
		after(25 * time.Hour)
		if trend := r.LagTrend("g2"); len(trend.Values) != int(time.Hour/Interval) {
			t.Errorf("a day later, the last hour has %d samples", len(trend.Values))
		}
	})
}

func TestRatesSurviveTheDeletionOfATopic(t *testing.T) {
	var f fakeBroker
	f.add(2, 0)
	kept, deleted := f.topics[0], f.topics[1]
	deleted.Traffic.ProducedBytes.Add(1e9) // before the first sample
	r, next := f.stepped()

	kept.Traffic.ProducedBytes.Add(100)
	deleted.Traffic.ProducedBytes.Add(200)
	f.syncs.File, f.syncs.All = commit.Kind{Count: 15, Total: time.Second}, commit.Kind{Count: 5, Total: time.Second}
	next()
	if c := r.Current(); c.BytesIn != 30 || c.Syncs != 2 || c.SyncMillis != 200 || r.Rates(kept).BytesIn != 10 {
		t.Errorf("got %+v, and %+v for one topic", c, r.Rates(kept))
	}
	f.topics = f.topics[:1]
	kept.Traffic.ProducedBytes.Add(50)
	next()
	if got := describe(r.readTotals(Hour).BytesIn); got != "10s [30 5]" || len(r.traffic) != 1 {
		t.Errorf("bytes in are %s, and %d topics are remembered", got, len(r.traffic))
	}
}

func TestFollowsTheBusiestAndThoseAskedFor(t *testing.T) {
	var f fakeBroker
	f.add(0, 1000)
	r, next := f.stepped()
	r.followGroup("g0", Hour)
	r.followGroup("missing", Hour)
	next()
	if len(r.LagTrend("g999").Values) != 2 || len(r.LagTrend("g900").Values) != 0 || r.groups.get("missing") != nil {
		t.Fatal("the wrong groups are followed")
	}
	for round := range 10 { // others become the busiest, except for g999
		for i := range maxFollowed - 1 {
			f.lags[1+round*maxFollowed+i].Records = int64(2000 + round)
		}
		f.lags[999].Records, f.lags[0].Known = 1e6, round != 5
		next()
	}
	if got := describe(r.LagTrend("g0")); got != "10s [0 0 0 0 0 0 NaN 0 0 0 0]" {
		t.Errorf("the group that was asked for has %s", got)
	}
	if got := r.LagTrend("g999"); len(got.Values) != 12 {
		t.Errorf("the busiest group has %s", describe(got))
	}
}

func TestGroupsWithoutLagAreFollowedWhileThereIsRoom(t *testing.T) {
	var f fakeBroker
	f.add(0, maxFollowed)
	r, next := f.stepped()
	if got := describe(r.LagTrend("g0")); got != "0s [0]" {
		t.Errorf("the group without lag has %s", got)
	}
	f.lags[1].Records = 0 // its incident is over
	f.lags = append(f.lags, Lag{Group: "new", Records: 1, Known: true})
	next()
	got := fmt.Sprint(r.LagTrend("g0").Values, r.LagTrend("g1").Values, r.LagTrend("new").Values)
	if got != "[] [1 0] [1]" {
		t.Errorf("after another group has fallen behind: %s", got)
	}
}

func TestMemoryIsBounded(t *testing.T) {
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	var f fakeBroker
	f.add(10000, 10000)
	traffic := func() {
		for i, t := range f.topics {
			t.Traffic.FetchedBytes.Add(int64(i + 1))
		}
	}
	before := heap()
	r, next := f.stepped()
	traffic()
	next()
	unused := heap() - before
	for i := range 10 * maxFollowed {
		r.followTopic(f.topics[i], Hour)
		r.followGroup(f.lags[i].Group, Hour)
	}
	traffic()
	next()
	used := heap() - before
	t.Logf("with 10,000 active topics and groups: %d KB unused, %d KB used", unused/1000, used/1000)
	if perTopic := int64(110 * len(f.topics)); unused > 2.3e6+perTopic || used > 4.3e6+perTopic {
		t.Error("that is more than the package comment says")
	}
	runtime.KeepAlive(r)
}

func BenchmarkUnusedSample(b *testing.B) {
	var f fakeBroker
	f.add(10000, 10000)
	for _, t := range f.topics {
		t.Traffic.ProducedBytes.Add(1)
	}
	_, next := f.stepped()
	for b.Loop() {
		next()
	}
}
