package owner

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/internal/meta"
)

// errNoMarker is a wrong setting for a node that is new to the store, and an outage for one that has used it.
var errNoMarker = errors.New("this is not the store that the cluster uses")

// ErrMetadata marks a check that has failed in the cluster's metadata, and so says nothing about the store.
var ErrMetadata = errors.New("the cluster's metadata, which says who owns the store, is unavailable")

// record is the content of Node.
type record struct {
	Token string `json:"token"`
	// Marker is empty until a node has claimed a store.
	Marker string `json:"marker,omitempty"`
	// Seen is where each node last found the marker.
	Seen       map[int32]string `json:"seen,omitempty"`
	Generation int64            `json:"generation,omitempty"`
	ReadOnly   bool             `json:"read_only,omitempty"`
}

func (r *record) encode() []byte {
	data, _ := json.Marshal(r) // strings and numbers cannot fail
	return data
}

// connect claims the store, or checks that it is the cluster's. Each step can be repeated, also by several nodes.
func (g *Guard) connect(ctx context.Context) (*record, error) {
	for {
		r, version, err := g.readRecord(ctx)
		if err != nil {
			return nil, err
		}
		first := r.Marker == ""
		g.hasStore.Store(!first)
		g.seen.Store(r.Seen[g.c.NodeID] == g.c.Location.String())
		if err := g.claim(ctx, &r); err != nil || g.seen.Load() {
			return &r, err
		}
		r.Seen[g.c.NodeID] = g.c.Location.String()
		err = g.c.Tree.Multi(ctx, meta.SetOp(Node, r.encode(), version))
		if err == nil {
			return &r, nil
		}
		if !errors.Is(err, meta.ErrBadVersion) {
			return nil, fmt.Errorf("%w: %w", ErrMetadata, err)
		}
		// A write that was sent twice conflicts with itself, so the marker may be the cluster's after all.
		if now, _, err := g.readRecord(ctx); first && err == nil && now.Marker != "" && now.Marker != r.Marker {
			_ = g.c.Store.Delete(ctx, r.Marker) // a marker that nobody names does no harm
		}
	}
}

func (g *Guard) readRecord(ctx context.Context) (r record, version int32, err error) {
	if err := metatree.Sync(ctx, g.c.Tree); err != nil {
		return r, 0, fmt.Errorf("%w: %w", ErrMetadata, err)
	}
	data, version, err := g.c.Tree.Get(ctx, Node)
	if errors.Is(err, meta.ErrNoNode) {
		if err = metatree.Ensure(ctx, g.c.Tree, Node, fmt.Appendf(nil, `{"token":%q}`, rand.Text())); err == nil {
			data, version, err = g.c.Tree.Get(ctx, Node)
		}
	}
	if err == nil {
		err = json.Unmarshal(data, &r)
	}
	if err != nil {
		return r, 0, fmt.Errorf("%w: reading %s: %w", ErrMetadata, Node, err)
	}
	if r.Seen == nil {
		r.Seen = map[int32]string{}
	}
	return r, version, nil
}

// claim does the part of connect that is in the store. It writes a marker if r has none.
func (g *Guard) claim(ctx context.Context, r *record) error {
	if err := g.checkMarker(ctx, r.Marker); err != nil {
		return err
	}
	o, err := Read(ctx, g.c.Store)
	if errors.Is(err, objectstore.ErrNotFound) {
		o, err = g.createOwner(ctx, r)
	}
	switch {
	case err != nil:
		return err
	case !g.owns(o, r.Token) && r.Marker != "":
		return takenOver(o)
	case !g.owns(o, r.Token) && g.c.Empty:
		return occupiedBy(o)
	case !g.owns(o, r.Token) && o.ClusterID == g.c.ClusterID:
		return fmt.Errorf("%w: it belongs to another cluster with the same id; choose another prefix, or continue that "+
			"cluster with "+
			"gregor backup restore; if it was this one, which has lost its metadata since, delete the object %s",
			objectstore.ErrRejected, Key)
	case !g.owns(o, r.Token):
		return fmt.Errorf("%w: it belongs to another cluster, with the id %.64q; choose another prefix, or continue "+
			"that cluster with gregor backup restore", objectstore.ErrRejected, o.ClusterID)
	case r.Marker != "":
		if err := g.checkGeneration(ctx, r); err != nil {
			return err
		}
	}
	err = objectstore.Probe(ctx, g.c.Store, strconv.Itoa(int(g.c.NodeID)))
	if g.seen.Load() && !errors.Is(err, objectstore.ErrRejected) {
		return nil // a store that is full must still allow deletions
	}
	if err != nil || r.Marker != "" {
		return err
	}
	if o.Token != "" { // a second look, for a cluster that has claimed a nested prefix at the same time
		if err := g.checkNesting(ctx); err != nil {
			return err
		}
	}
	r.Marker = markerPrefix + rand.Text()
	return objectstore.PutBytes(ctx, g.c.Store, r.Marker, []byte("gregor recognises its store by this object.\n"))
}

func (g *Guard) checkMarker(ctx context.Context, marker string) error {
	if marker == "" {
		return nil
	}
	_, err := objectstore.ReadAll(ctx, g.c.Store, marker, maxObjectBytes)
	if errors.Is(err, objectstore.ErrNotFound) {
		return fmt.Errorf("%w, because it lacks the object %s; mount the folder, or give all nodes the same "+
			"gregor.remote.url (to give the old store up and use this one, create that object)", errNoMarker, marker)
	}
	return err
}

func (g *Guard) createOwner(ctx context.Context, r *record) (Owner, error) {
	if g.c.Empty && r.Marker == "" {
		if refusal := CheckVacant(ctx, g.c.Store); refusal != nil {
			o, err := Read(ctx, g.c.Store) // another node of this cluster may just have claimed it
			if errors.Is(err, objectstore.ErrNotFound) {
				err = refusal
			}
			return o, err
		}
	}
	err := g.checkNesting(ctx)
	if err == nil {
		err = g.c.Store.Create(ctx, Key, Owner{ClusterID: g.c.ClusterID, Token: r.Token}.encode())
	}
	if err != nil && !errors.Is(err, objectstore.ErrExists) {
		return Owner{}, err
	}
	return Read(ctx, g.c.Store)
}

// enclosed is a store that can look at the prefixes or folders above it.
type enclosed interface {
	FindAbove(ctx context.Context, key string) (string, error)
}

// checkNesting refuses stores that contain each other, since emptying the outer one would destroy the inner one.
func (g *Guard) checkNesting(ctx context.Context) error {
	const refusal = "%w: it %s %q, the store of another cluster; choose a prefix beside that one"
	if store, ok := g.c.Store.(enclosed); ok {
		if outer, err := store.FindAbove(ctx, Key); err != nil {
			return err
		} else if outer != "" {
			return fmt.Errorf(refusal, objectstore.ErrRejected, "lies inside", outer)
		}
	}
	for o, err := range g.c.Store.List(ctx, "") {
		if err != nil {
			return err
		}
		if inner, ok := strings.CutSuffix(o.Key, Key); ok && inner != "" {
			return fmt.Errorf(refusal, objectstore.ErrRejected, "contains", inner)
		}
	}
	return nil
}

func (g *Guard) owns(o Owner, token string) bool {
	return o.Token == token || o.Token == "" && o.ClusterID == g.c.ClusterID
}

func takenOver(o Owner) error {
	return fmt.Errorf("%w, so this one copies and deletes nothing; move the clients to cluster %.64q, or, to undo "+
		"the restore, stop that cluster for good and delete the object %s", ErrTakenOver, o.ClusterID, Key)
}
