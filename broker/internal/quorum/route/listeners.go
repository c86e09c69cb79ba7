package route

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"sync"

	"gregor/internal/meta"
)

// listenersPath has a JSON object with the name of the listener at each member's address. The leader writes it.
const listenersPath = "/gregor/quorum/listeners"

// Listeners knows the inter-broker listeners of the other nodes. It learns them only from the metadata and from nodes
// that an inter-broker listener has let in. Trying one protocol after another would let whoever takes over an address
// choose the weakest.
type Listeners struct {
	own    string
	listed []string

	mu       sync.Mutex
	declared map[string]string // by the node at the address
	assumed  map[string]string // until the tree has caught up
	tree     meta.Tree         // nil until raft runs
}

// NewListeners returns the listeners for a node with this inter-broker listener and these entries in gregor.cluster.
func NewListeners(own string, listed []string) *Listeners {
	return &Listeners{own: own, listed: listed, declared: map[string]string{}, assumed: map[string]string{}}
}

// Own returns this node's inter-broker listener.
func (l *Listeners) Own() string { return l.own }

// At returns the name of the listener at an address. A listed address always has this node's own.
func (l *Listeners) At(ctx context.Context, address string) string {
	if slices.Contains(l.listed, address) {
		return l.own
	}
	l.mu.Lock()
	name, tree := cmp.Or(l.declared[address], l.assumed[address]), l.tree
	l.mu.Unlock()
	if name == "" && tree != nil {
		recorded, _ := readListeners(ctx, tree)
		name = recorded[address]
	}
	return cmp.Or(name, l.own)
}

// Declare notes what a node says of its own listener.
func (l *Listeners) Declare(address, name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.declared[address] = name
}

// Assume notes what a node says of the listener of another. It holds until CaughtUp.
func (l *Listeners) Assume(address, name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.assumed[address] = name
}

// Load assumes the listeners in the node's stored copy of the metadata, which may be nil.
func (l *Listeners) Load(ctx context.Context, stored meta.Tree) {
	if stored == nil {
		return
	}
	recorded, _ := readListeners(ctx, stored)
	for address, name := range recorded {
		l.Assume(address, name)
	}
}

// Follow adds the tree of the running node, which begins at its last snapshot.
func (l *Listeners) Follow(tree meta.Tree) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.tree = tree
}

// CaughtUp says that the tree is at least as new as the assumptions.
func (l *Listeners) CaughtUp() {
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.assumed)
}

// Record returns the operations, if any, after which tree has the listeners of exactly these addresses.
func (l *Listeners) Record(ctx context.Context, tree meta.Tree, addresses []string) []meta.Op {
	wanted := map[string]string{}
	for _, address := range addresses {
		wanted[address] = l.At(ctx, address)
	}
	recorded, exists := readListeners(ctx, tree)
	if maps.Equal(recorded, wanted) {
		return nil
	}
	data, _ := json.Marshal(wanted) // a map of strings always encodes
	if exists {
		return []meta.Op{meta.SetOp(listenersPath, data, meta.AnyVersion)}
	}
	return []meta.Op{meta.CreateOp(listenersPath, data, meta.Persistent)}
}

// readListeners treats a malformed record as empty, so that the leader replaces it.
func readListeners(ctx context.Context, tree meta.Tree) (recorded map[string]string, exists bool) {
	data, _, err := tree.Get(ctx, listenersPath)
	if err != nil {
		return nil, false
	}
	if json.Unmarshal(data, &recorded) != nil {
		return nil, true
	}
	return recorded, true
}
