package recovery

import (
	"context"
	"strconv"
	"strings"

	"gregor/broker/internal/core/metanode"
)

func (p *Plan) skipOwnSchemaIDs(ctx context.Context) error {
	highest, err := metanode.SchemaIDs(ctx, p.Metadata())
	if err != nil {
		return err
	}
	for schemaContext, id := range highest {
		if err := p.skipSchemaID(ctx, metanode.SchemaIDPath(schemaContext), id); err != nil {
			return err
		}
	}
	return nil
}

// SkipSchemaIDs also passes the ids in newer metadata, given by path. An import can have raised them by any amount.
func (p *Plan) SkipSchemaIDs(ctx context.Context, nodes map[string][]byte) error {
	for path, data := range nodes {
		if !strings.HasPrefix(path, metanode.SchemaIDsPath+"/") {
			continue
		}
		if err := p.skipSchemaID(ctx, path, parseSchemaID(data)); err != nil {
			return err
		}
	}
	return nil
}

func (p *Plan) skipSchemaID(ctx context.Context, path string, used int32) error {
	return edit(ctx, p.old.Machine, path, func(data []byte) ([]byte, error) {
		next := max(parseSchemaID(data), metanode.RecoveredSchemaID(used))
		return strconv.AppendInt(nil, int64(next), 10), nil
	})
}

// parseSchemaID returns 0 for a node without an id, such as a new one.
func parseSchemaID(data []byte) int32 {
	id, _ := strconv.ParseInt(string(data), 10, 32)
	return int32(id)
}
