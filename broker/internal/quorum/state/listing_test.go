package state

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

func namesOf(l listing) (names []string) {
	for n := range sorted(l.siblings) {
		names = append(names, n.name)
	}
	return names
}

func without(names []string, l listing) []string {
	return slices.DeleteFunc(names, func(name string) bool { return find(l.siblings, name) != nil })
}

func TestListingsAgreeWithTheNames(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var now listing
	for range 300 {
		before := now
		for range random.IntN(1 << random.IntN(7)) {
			name := fmt.Sprint(random.IntN(200))
			if find(now.siblings, name) != nil && random.IntN(2) == 0 {
				now.siblings = remove(now.siblings, name)
			} else {
				now.siblings = put(now.siblings, &node{name: name})
			}
		}
		added, removed := now.Since(before)
		if !slices.Equal(added, without(namesOf(now), before)) || !slices.Equal(removed, without(namesOf(before), now)) {
			t.Fatalf("from %v to %v: added %v and removed %v", namesOf(before), namesOf(now), added, removed)
		}
		from, names := fmt.Sprint(random.IntN(1000)), namesOf(now)
		if i, _ := slices.BinarySearch(names, from); now.Next(from) != append(names, "")[i] {
			t.Fatalf("%q follows %s in %v", now.Next(from), from, names)
		}
	}
}

func TestListingSkipsSharedSubtrees(t *testing.T) {
	var before listing
	for i := range 1000 {
		before.siblings = put(before.siblings, &node{name: fmt.Sprint(i)})
	}
	now := listing{put(before.siblings, &node{name: "new"})}
	shared := now.siblings.left
	shared.left = shared // whoever descends into it never returns
	if added, removed := now.Since(before); !slices.Equal(added, []string{"new"}) || removed != nil {
		t.Errorf("added %v and removed %v", added, removed)
	}
}
