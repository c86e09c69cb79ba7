package groupnode

import (
	"encoding/json"
	"fmt"
	"maps"

	"gregor/broker/meta"
)

type nodeJSON struct {
	Version int               `json:"version"`
	Config  map[string]string `json:"config"`
	Copier  string            `json:"gregor_copier"`
}

// Encode is meta.EncodeConfig for a group.
func Encode(keys map[string]string) []byte {
	if keys[CopierKey] == "" {
		return meta.EncodeConfig(keys)
	}
	node := nodeJSON{Version: 1, Config: maps.Clone(keys), Copier: keys[CopierKey]}
	delete(node.Config, CopierKey)
	data, _ := json.Marshal(node) // strings cannot fail
	return data
}

// Decode is meta.DecodeConfig for a group.
func Decode(data []byte) (map[string]string, error) {
	var node nodeJSON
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
