package owner

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"gregor/broker/internal/tiered/objectstore"
)

const (
	// Key is the owner object.
	Key = "gregor-owner.json"
	// Node is where the metadata records its store. A restored cluster starts without it.
	Node = "/gregor/remote-store"

	markerPrefix   = "gregor-store-"
	maxObjectBytes = 64 << 10
)

// ErrTakenOver means that the store was this cluster's, and that another one has been restored from it.
var ErrTakenOver = errors.New("another cluster has taken the store over")

// Owner is the content of the owner object.
type Owner struct {
	Version   int    `json:"version"`
	ClusterID string `json:"cluster_id"`
	// Token is empty after TakeOver, whose cluster id is random.
	Token string `json:"token,omitempty"`
}

func (o Owner) encode() []byte {
	o.Version = 1
	data, _ := json.Marshal(o) // strings and numbers cannot fail
	return append(data, '\n')
}

// Read returns the owner of a store, or objectstore.ErrNotFound.
func Read(ctx context.Context, store objectstore.Store) (Owner, error) {
	data, err := objectstore.ReadAll(ctx, store, Key, maxObjectBytes)
	if err != nil {
		return Owner{}, err
	}
	return decode(data)
}

func decode(data []byte) (o Owner, err error) {
	if json.Unmarshal(data, &o) != nil || o.Version != 1 {
		return Owner{}, fmt.Errorf("%s is damaged or from a newer release; if it is damaged, delete it", Key)
	}
	return o, nil
}
