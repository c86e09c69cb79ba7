package history

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"
)

func epoch() time.Time { return time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC) }

// describe prints a series as its distance from the epoch and its values.
func describe(s Series) string {
	if len(s.Values) == 0 {
		return "empty"
	}
	return fmt.Sprint(s.Start.Sub(epoch()), s.Values)
}

func seriesAt(step int, values ...float64) Series {
	return Series{epoch().Add(time.Duration(step) * Interval), Interval, values}
}

// A ring must read like a map of all samples, whatever the clock does.
func TestRingEqualsModel(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	r, model, now := newRing(Hour), map[time.Time]float64{}, epoch()
	for i := range 1500 {
		steps := 1
		if random.IntN(100) == 0 {
			steps = random.IntN(900) - 400
		}
		now = now.Add(time.Duration(steps) * Interval)
		for at := range model {
			if at.After(now) || now.Sub(at) >= time.Hour {
				delete(model, at)
			}
		}
		model[now] = float64(i)
		r.put(r.slot(now), float64(i))

		got, samples := r.read(now), 0
		for j, v := range got.Values {
			if want, ok := model[got.Time(j)]; ok && v == want {
				samples++
			} else if ok || !math.IsNaN(v) {
				t.Fatalf("after sample %d, the value at %v is %v, want %v (%t)", i, got.Time(j), v, want, ok)
			}
		}
		if samples != len(model) {
			t.Fatalf("after sample %d, the ring has %d values, want %d", i, samples, len(model))
		}
	}
}

func TestDayHasMeansOfMinutes(t *testing.T) {
	var tr track
	for _, step := range []int{0, 1, 5, 6, 18} {
		tr.put(epoch().Add(time.Duration(step)*Interval), float64(step))
	}
	for later, want := range map[time.Duration]string{
		3 * time.Minute: "0s [2 6 NaN 18]", 24 * time.Hour: "1m0s [6 NaN 18]", 48 * time.Hour: "empty",
	} {
		if got := describe(tr.read(Day, epoch().Add(later))); got != want {
			t.Errorf("after %v: %s, want %s", later, got, want)
		}
	}
}

func TestSum(t *testing.T) {
	gap := math.NaN()
	for name, c := range map[string]struct {
		parts []Series
		want  string
	}{
		"no broker records":      {[]Series{{}, {}}, "empty"},
		"one has started later":  {[]Series{seriesAt(0, 1, 2, 3), {}, seriesAt(2, 10)}, "0s [1 2 13]"},
		"gaps":                   {[]Series{seriesAt(0, 1, gap, gap, 1), seriesAt(0, 1, 5, gap, 1)}, "0s [2 5 NaN 2]"},
		"one is about to sample": {[]Series{seriesAt(0, 1, 1, 1), seriesAt(0, 5, 5)}, "0s [6 6]"},
		"one has stopped":        {[]Series{seriesAt(0, 1, 1, 1), seriesAt(0, 5)}, "0s [6 1 1]"},
		"a clock is far off":     {[]Series{seriesAt(-1e7, 5), seriesAt(0, 1)}, "0s [1]"},
	} {
		if got := describe(sum(Hour, c.parts)); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
	if got := describe(quotient(seriesAt(0, 0, 6, 0, 8), seriesAt(0, 0, 2, 0, 1))); got != "10s [3 NaN 8]" {
		t.Errorf("the quotient is %s", got)
	}
}

func TestSeriesAsJSON(t *testing.T) {
	text, err := json.Marshal(seriesAt(1, 1.0/3, math.NaN(), 2))
	if want := `{"start":"2030-01-01T00:00:10Z","step_ms":10000,"values":[0.333,null,2]}`; string(text) != want {
		t.Fatalf("got %s, %v, want %s", text, err, want)
	}
	var back Series
	if err := json.Unmarshal(text, &back); err != nil || describe(back) != "10s [0.333 NaN 2]" {
		t.Errorf("read back as %s, %v", describe(back), err)
	}
	if text, _ := json.Marshal(Series{Step: Interval}); string(text) != `{"step_ms":10000,"values":[]}` {
		t.Errorf("the empty series is %s", text)
	}
}
