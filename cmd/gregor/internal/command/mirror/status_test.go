package mirror

import (
	"strings"
	"testing"

	"gregor/internal/protocol/mirrorapi"
)

func TestHeldMarkerCostsItsTransaction(t *testing.T) {
	var topic mirrorapi.Topic
	topic.Held = 1
	got := heldLoss(topic)
	if !strings.Contains(got, "1 offset ") || !strings.Contains(got, "aborts the transactions") {
		t.Errorf("got %q, want the offset and the aborts", got)
	}
}
