package store

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"gregor/broker/internal/registry/model"
)

// restoreIDJump is far more ids than a registry gives out between two backups.
const restoreIDJump = 100_000

// SkipIDs retires the ids that may have been given out since a backup was made, because restored records may carry them.
// It changes nodes, which is the metadata of that backup by path.
func SkipIDs(nodes map[string][]byte, state *model.State) error {
	highest := map[string]int64{nodeOf(model.DefaultContext): 0}
	for schemaContext, id := range state.Highest() {
		highest[nodeOf(schemaContext)] = int64(id)
	}
	for node, data := range nodes {
		if strings.HasPrefix(node, retiredPath+"/") {
			id, err := strconv.ParseInt(string(data), 10, 32)
			if err != nil {
				return fmt.Errorf("%s: %w", node, err)
			}
			highest[node] = max(highest[node], id)
		}
	}
	for node, id := range highest {
		nodes[node] = strconv.AppendInt(nil, min(id+restoreIDJump, math.MaxInt32), 10)
	}
	return nil
}
