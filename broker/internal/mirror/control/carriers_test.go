package control

import (
	"cmp"
	"testing"

	"gregor/internal/admin/inventory"
)

func TestEveryKindHasOneCarrier(t *testing.T) {
	travelsWith := map[inventory.Kind]inventory.Kind{
		inventory.Transactions:  inventory.Records,
		inventory.StreamsGroups: inventory.Offsets, // members send their topology when they join
	}
	count := map[inventory.Kind]int{}
	for _, c := range carriers() {
		count[c.kind]++
	}
	for _, kind := range inventory.Kinds() {
		if n := count[cmp.Or(travelsWith[kind], kind)]; n != 1 {
			t.Errorf("%s has %d carriers; it needs one that copies or names it", kind, n)
		}
	}
}
