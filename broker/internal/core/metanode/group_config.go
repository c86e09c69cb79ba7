package metanode

import (
	"encoding/json"
	"fmt"
	"maps"

	"gregor/internal/meta"
)

// /config/groups/ID has the settings of a group and its [Copier]. In memory the copier is one more key, [CopierKey], so
// that it is stored, versioned and applied with the settings. In the node it is a field beside "config". The export to
// Kafka ignores such a field, whereas an unknown key would make Kafka reject every incremental change.

type groupConfigJSON struct {
	Version int               `json:"version"`
	Config  map[string]string `json:"config"`
	Copier  string            `json:"gregor_copier"`
}

// EncodeGroupConfig is meta.EncodeConfig for a group.
func EncodeGroupConfig(keys map[string]string) []byte {
	if keys[CopierKey] == "" {
		return meta.EncodeConfig(keys)
	}
	node := groupConfigJSON{Version: 1, Config: maps.Clone(keys), Copier: keys[CopierKey]}
	delete(node.Config, CopierKey)
	data, _ := json.Marshal(node) // strings cannot fail
	return data
}

// DecodeGroupConfig is meta.DecodeConfig for a group.
func DecodeGroupConfig(data []byte) (map[string]string, error) {
	var node groupConfigJSON
	if err := json.Unmarshal(data, &node); err != nil {
		return nil, fmt.Errorf("%w: config: %w", meta.ErrBadNode, err)
	}
	if node.Config == nil {
		node.Config = map[string]string{}
	}
	if node.Copier != "" {
		node.Config[CopierKey] = node.Copier
	}
	return node.Config, nil
}
