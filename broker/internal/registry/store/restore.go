package store

import (
	"fmt"
	"strconv"
	"strings"

	"gregor/broker/internal/core/metanode"
	"gregor/broker/internal/registry/model"
)

// SkipIDs retires the ids that may have been given out since a backup was made, because restored records may carry them.
// It changes nodes, which is the metadata of that backup by path.
func SkipIDs(nodes map[string][]byte, state *model.State) error {
	highest := map[string]int32{
		metanode.SchemaIDPath(model.DefaultContext): 0, metanode.SchemaIDPath(metanode.AnySchemaContext): 0,
	}
	for schemaContext, id := range state.Highest() {
		highest[metanode.SchemaIDPath(schemaContext)] = id
	}
	for node, data := range nodes {
		if strings.HasPrefix(node, metanode.SchemaIDsPath+"/") {
			id, err := strconv.ParseInt(string(data), 10, 32)
			if err != nil {
				return fmt.Errorf("%s: %w", node, err)
			}
			highest[node] = max(highest[node], int32(id))
		}
	}
	for node, id := range highest {
		nodes[node] = strconv.AppendInt(nil, int64(metanode.SchemaIDBeyond(id)), 10)
	}
	return nil
}
