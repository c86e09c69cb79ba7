package brokertest

import (
	"testing"

	"gregor/broker"
	"gregor/broker/internal/offline/unblock"
	"gregor/internal/config"
	"gregor/internal/protocol"
)

// OpenForRepair locks the directories of a stopped broker, as gregor repair does.
func OpenForRepair(dirs string, settings ...string) (*unblock.Node, error) {
	values := map[string]string{"log.dirs": dirs}
	for i := 0; i < len(settings); i += 2 {
		values[settings[i]] = settings[i+1]
	}
	tools := broker.MetadataTools{Layers: []config.Layer{{Values: values}}}
	return tools.OpenForRepair()
}

// Repair makes a choice for the one item of a kind that a stopped broker must have.
func Repair(t testing.TB, dirs, kind, choice string, settings ...string) {
	t.Helper()
	node, err := OpenForRepair(dirs, settings...)
	Must(t, err)
	defer node.Close()
	list := node.List(t.Context(), protocol.RepairFilter{Kind: kind})
	if len(list.Items) != 1 {
		t.Fatalf("the list of %s is %+v", kind, list)
	}
	Must(t, node.Decide(t.Context(), list.Items[0], choice))
}
