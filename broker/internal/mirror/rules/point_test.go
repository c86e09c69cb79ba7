package rules

import "testing"

func TestBehind(t *testing.T) {
	ends := map[string][]int64{"t": {5, 7}}
	for name, tc := range map[string]struct {
		reports Reports
		want    string
	}{
		"copied but held":         {Reports{{HighWatermark: 5}, {HighWatermark: 2, Replicated: 7}}, ""},
		"not replicated":          {Reports{{HighWatermark: 5}, {HighWatermark: 6, End: 7}}, "t"},
		"without a leader":        {Reports{{HighWatermark: 5}, nil}, "t"},
		"a partition is missing":  {Reports{{HighWatermark: 5}}, "t"},
		"a partition came later":  {Reports{{HighWatermark: 5}, {HighWatermark: 7}, nil}, ""},
		"the records are suspect": {Reports{{HighWatermark: 5}, {HighWatermark: 7, Failure: "diverged"}}, "t"},
	} {
		if got := Behind(ends, map[string]Reports{"t": tc.reports}); got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}

func TestShrunk(t *testing.T) {
	before := map[string][]int64{"t": {5, 7}}
	if Shrunk(before, map[string][]int64{"t": {5, 8, 0}}) {
		t.Error("a source that has grown has lost records")
	}
	if !Shrunk(before, map[string][]int64{"t": {9, 6}}) {
		t.Error("a lower end went unnoticed")
	}
}
