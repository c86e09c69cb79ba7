package control

import (
	"strconv"
	"strings"
	"testing"

	"gregor/broker/internal/mirror/link"
	"gregor/internal/admin/inventory"
)

func TestStoredGapsKeepTheirBytes(t *testing.T) {
	gap := inventory.Gap{Kind: inventory.Schemas, Level: inventory.Missing, Name: "n", Topic: "t", What: "w", Fix: "f"}
	const want = `{"version":1,"value":[{"kind":"schemas","level":"missing","name":"n","topic":"t","what":"w","fix":"f"}]}`
	if got := string(link.Encode(bounded([]inventory.Gap{gap}))); got != want {
		t.Errorf("got %s", got)
	}
}

func TestStoredGapsFitIntoANode(t *testing.T) {
	var gaps []inventory.Gap
	for _, kind := range inventory.Kinds() {
		for n := range 1000 {
			gaps = append(gaps, inventory.Gap{Kind: kind, Name: strconv.Itoa(n), What: strings.Repeat("<", 100)})
		}
	}
	stored := string(link.Encode(bounded(gaps)))
	if cuts := strings.Count(stored, "than are listed"); len(stored) > maxLinkBytes || cuts != len(inventory.Kinds()) {
		t.Errorf("the node has %d bytes, and says of %d kinds that there is more", len(stored), cuts)
	}
}
