package task

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
)

func TestSetsAgreeWithLists(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 0))
	random := func() (ids []ID) {
		for range r.IntN(100) {
			ids = append(ids, ID{strconv.Itoa(r.IntN(12)), r.Int32N(20)})
		}
		return ids
	}
	check := func(name string, got Set, want []ID) {
		t.Helper()
		slices.SortFunc(want, ID.compare)
		if want = slices.Compact(want); !slices.Equal(got.ids(), want) || !got.Equal(SetOf(want...)) {
			t.Fatalf("%s = %v, want %v", name, got, want)
		}
	}
	for range 500 {
		x, y := random(), random()
		a, b := SetOf(x...), SetOf(y...)
		inY := func(id ID) bool { return slices.Contains(y, id) }
		check("union", a.Union(b), slices.Concat(x, y))
		check("difference", a.Subtract(b), slices.DeleteFunc(slices.Clone(x), inY))
		check("intersection", a.Intersect(b), slices.DeleteFunc(slices.Clone(x), func(id ID) bool { return !inY(id) }))
	}
}
