package store

import (
	"fmt"
	"strconv"
	"strings"

	"gregor/broker/internal/core/schemaids"
	"gregor/broker/internal/registry/model"
)

// SkipIDs retires the ids that may have been given out since a backup was made, because restored records may carry them.
// It changes nodes, which is the metadata of that backup by path.
func SkipIDs(nodes map[string][]byte, state *model.State) error {
	highest := map[string]int32{schemaids.Path(model.DefaultContext): 0}
	for schemaContext, id := range state.Highest() {
		highest[schemaids.Path(schemaContext)] = id
	}
	for node, data := range nodes {
		if strings.HasPrefix(node, schemaids.Root+"/") {
			id, err := strconv.ParseInt(string(data), 10, 32)
			if err != nil {
				return fmt.Errorf("%s: %w", node, err)
			}
			highest[node] = max(highest[node], int32(id))
		}
	}
	for node, id := range highest {
		nodes[node] = strconv.AppendInt(nil, int64(schemaids.Beyond(id)), 10)
	}
	return nil
}
