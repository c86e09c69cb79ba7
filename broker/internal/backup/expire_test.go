package backup

import (
	"slices"
	"testing"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/testkit/memstore"
	"gregor/broker/internal/tiered/layout"
	"gregor/broker/internal/tiered/objectstore"
)

func TestIdleBrokerSpacesOutItsListings(t *testing.T) {
	const day = 24 * time.Hour
	// Small writes leave an index and a pack every five seconds.
	r := &recorder{last: &index{Delta: &delta{Base: 1}}, expired: expired{objectCount: 2 * 17280}}
	if got := r.timeBetweenExpiries(day); got != time.Hour {
		t.Errorf("a busy broker waits %v", got)
	}
	r.idle = true
	if rate := 60 / r.timeBetweenExpiries(day).Minutes(); rate > 0.5 {
		t.Errorf("the 60 requests of an expiry come to %.1f a minute", rate)
	}
	if got := r.timeBetweenExpiries(0); got != 0 {
		t.Errorf("an erasure waits %v", got)
	}
}

func TestSecondCopyStaysUntilItsRecordsAreDeleted(t *testing.T) {
	store, name := memstore.New(), layout.Name{Topic: "t"}
	e := &expiry{objects: objects{store}, number: seriesLength + 1, last: &index{Delta: new(delta)}}
	e.oldest.Base = e.number
	if err := objectstore.PutBytes(t.Context(), store, name.Log(), nil); err != nil {
		t.Fatal(err)
	}
	if err := e.writeLeftovers(t.Context(), leftovers{seriesLength, []Leftover{{name.Log(), 1}}}); err != nil {
		t.Fatal(err)
	}
	for start, want := range []bool{true, false} {
		e.logs = Logs{{"t", controller.FormatID(name.TopicID), 0}: {Bounds: Bounds{Start: int64(start), Tiered: true}}}
		err := e.eraseLeftovers(t.Context())
		if kept := slices.Contains(store.Keys(), name.Log()); err != nil || kept != want {
			t.Errorf("log start %d: kept is %v, %v", start, kept, err)
		}
	}
}

func TestOldPacksComeDueTogetherAndInTime(t *testing.T) {
	const day = 24 * time.Hour
	cutoffs := map[int64]bool{}
	for passed := time.Duration(0); passed < day; passed += time.Minute {
		p := rewritePolicy{now: time.Unix(0, 0).Add(passed), retention: day}
		if p.maxAge() > day {
			t.Fatalf("deleted records stay for %v", p.maxAge())
		}
		cutoffs[p.now.Add(-p.maxAge()).Unix()] = true
	}
	if len(cutoffs) != dueSteps {
		t.Errorf("packs come due %d times a day", len(cutoffs))
	}
}
