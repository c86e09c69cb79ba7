package admin

import (
	"testing"

	"gregor/internal/placement"
)

func TestCheckRacks(t *testing.T) {
	for racks, mixed := range map[[2]string]bool{{"", ""}: false, {"a", "b"}: false, {"a", ""}: true} {
		if err := CheckRacks([]placement.Broker{{ID: 1, Rack: racks[0]}, {ID: 2, Rack: racks[1]}}); (err != nil) != mixed {
			t.Errorf("racks %q: %v", racks, err)
		}
	}
}
