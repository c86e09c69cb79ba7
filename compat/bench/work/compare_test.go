package work

import (
	"maps"
	"slices"
	"testing"
)

func TestCompareAlternatesAndPairsEachTurn(t *testing.T) {
	var order []bool
	figures := []float64{8, 2, 10, 30, 9, 1}
	got, err := (&Env{Round: 1}).Compare(3, func(subject bool) ([]float64, error) {
		order = append(order, subject)
		return figures[len(order)-1:][:1], nil
	}, "a/ms")
	if want := []bool{true, false, false, true, true, false}; err != nil || !slices.Equal(order, want) {
		t.Errorf("the subject's turns are %v, want %v; error %v", order, want, err)
	}
	if want := (Values{"a/ms": 9, "a/ms-baseline": 2, "a/ms-ratio": 4}); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
