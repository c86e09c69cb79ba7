package repair

import (
	"testing"

	"gregor/internal/protocol"
)

func TestATrimIsSentOnceForAllReplicas(t *testing.T) {
	for name, want := range map[string]int{"trim": 2, "salvage": 6} {
		var plan []chosen
		for i := range int32(6) {
			item := protocol.RepairItem{Topic: "orders", Partition: new(i % 2), Broker: new(i / 2)}
			plan = append(plan, chosen{item, protocol.RepairChoice{Name: name}})
		}
		if got := distinctActions(plan); len(got) != want {
			t.Errorf("%s: got %d actions for two partitions with three replicas, want %d", name, len(got), want)
		}
	}
}
