package systemtopic

import (
	"testing"

	"gregor/internal/admin/inventory"
)

func TestEveryTopicIsInTheInventory(t *testing.T) {
	for _, topic := range All() {
		if _, declared := inventory.KindsAt(topic.Name); !declared {
			t.Errorf("declare in internal/admin/inventory/places.go which kinds of state %s holds", topic.Name)
		}
	}
}
