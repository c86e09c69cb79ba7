package admin

import (
	"strings"
	"testing"

	"gregor/internal/protocol/placement"
)

func TestCheckRacks(t *testing.T) {
	for racks, mixed := range map[[2]string]bool{{"", ""}: false, {"a", "b"}: false, {"a", ""}: true} {
		if err := CheckRacks([]placement.Broker{{ID: 1, Rack: racks[0]}, {ID: 2, Rack: racks[1]}}); (err != nil) != mixed {
			t.Errorf("racks %q: %v", racks, err)
		}
	}
}

func TestRackWarnings(t *testing.T) {
	brokers := []placement.Broker{{ID: 1, Rack: "a"}, {ID: 2, Rack: "a"}, {ID: 3, Rack: "b"}}
	moves := []placement.Move{{To: []int32{1, 3}}, {To: []int32{1, 2, 3}}, {To: []int32{1, 2}}}
	got := strings.Join(RackWarnings(brokers, moves), "")
	if !strings.HasPrefix(got, "1 partition ") || !strings.Contains(got, "2 of its 2 replicas in rack a") {
		t.Errorf("got %q", got)
	}
	if got := RackWarnings([]placement.Broker{{ID: 1}, {ID: 2}, {ID: 3}}, moves); got != nil {
		t.Errorf("without racks: %q", got)
	}
}
