package backup

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"gregor/broker/internal/backup/extents"
	"gregor/broker/internal/testkit/memstore"
)

func hour(n int) time.Time { return time.Unix(0, 0).UTC().Add(time.Duration(n) * time.Hour) }

func TestSelectionAcrossStepsOfTheClock(t *testing.T) {
	o := objects{memstore.New()}
	var previous *delta
	for i, taken := range []int{100, 110, 900, 910, 920, 111, 130, 10, 140} {
		number := int64(i + 1)
		d := &delta{Base: number, Moment: Moment{Taken: hour(taken)}}
		d.follow(previous, number, 0, nil)
		previous = d
		x := &index{Summary: Summary{Time: d.Taken, AliveUntil: hour(taken + 3)}, Delta: d}
		if err := o.writeIndex(t.Context(), number, x); err != nil {
			t.Fatal(err)
		}
	}
	wantSelected := func(at time.Time, want int) {
		t.Helper()
		if b, _, err := LoadAt(t.Context(), o.store, at); err != nil || !b.At().Equal(hour(want)) {
			t.Errorf("at %v: got %+v, %v; want hour %d", at, b, err, want)
		}
	}
	for at, want := range map[int]int{11: 10, 101: 100, 105: 100, 120: 111, 131: 130, 150: 140, 911: 910} {
		wantSelected(hour(at), want)
	}
	_, _, err := LoadAt(t.Context(), o.store, hour(112))
	advice := regexp.MustCompile(`--at (\S+)`).FindAllStringSubmatch(fmt.Sprint(err), -1)
	if len(advice) != 2 {
		t.Fatalf("a time that the clock has shown twice: %v", err)
	}
	for i, want := range []int{110, 111} {
		at, _ := time.Parse(time.RFC3339, advice[i][1])
		wantSelected(at, want)
	}
}

func TestPackFromBeforeAStepOfTheClockIsNotErased(t *testing.T) {
	shared := extents.Extent{Size: 60, Pack: extents.Pack{Size: 100, Time: uint32(hour(900).Unix())}}
	l := Log{Extents: extents.List{shared}}
	r := &recorder{logs: Logs{{}: l}, last: &index{Delta: new(delta)}, erased: hour(900)}
	policy := rewritePolicy{now: hour(100), retention: time.Hour, used: r.logs.Packs()}
	for range 2 {
		r.trackErasure(&cut{began: policy.now}, policy)
	}
	if chosen := policy.choose(l, position{}, tracking{}); !r.erased.IsZero() || chosen == nil {
		t.Errorf("erased up to %v, and %v is stored again", r.erased, chosen)
	}
}
