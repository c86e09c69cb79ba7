package work

import "testing"

func TestSettled(t *testing.T) {
	for _, tt := range []struct {
		rates []float64
		want  bool
	}{
		{nil, false},
		{[]float64{100, 100, 100}, false},
		{[]float64{100, 102, 99, 101}, true},
		{[]float64{10, 50, 100, 100, 100}, false},
		{[]float64{10, 50, 100, 60, 102, 100}, true},
		{[]float64{100, 90, 90, 120}, false},
	} {
		if got := settled(tt.rates, 3); got != tt.want {
			t.Errorf("settled(%v) = %v, want %v", tt.rates, got, tt.want)
		}
	}
}
