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

	markerPrefix = "gregor-store-"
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
func Read(ctx context.Context, store objectstore.Store) (o Owner, err error) {
	data, err := objectstore.ReadAll(ctx, store, Key, 64<<10)
	if err == nil && (json.Unmarshal(data, &o) != nil || o.Version != 1) {
		err = fmt.Errorf("%s is damaged or from a newer release; if it is damaged, delete it", Key)
	}
	return o, err
}

// TakeOver gives the store to a restored cluster, which must have a new and random id.
func TakeOver(ctx context.Context, store objectstore.Store, clusterID string) error {
	return objectstore.PutBytes(ctx, store, Key, Owner{ClusterID: clusterID}.encode())
}
