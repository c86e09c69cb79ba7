package backlog

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"gregor/broker/internal/core/metatree"
	"gregor/broker/meta"
)

// maxStoredBytes is enough for about 500 losses.
const maxStoredBytes = 64 << 10

// store keeps the losses of a ledger in the metadata. Each broker has a node that only it writes, so a write whose
// outcome is unknown can be repeated.
type store struct {
	tree   meta.Tree
	path   string
	ledger *ledger
	loaded atomic.Bool

	mu    sync.Mutex
	saved int // the ledger's number of changes
}

func lossesPath(broker int32) string { return fmt.Sprint("/gregor/unread-losses/", broker) }

// load adds the stored losses to the ledger, once.
func (s *store) load(ctx context.Context) error {
	if s.loaded.Load() {
		return nil
	}
	data, _, err := s.tree.Get(ctx, s.path)
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return fmt.Errorf("reading %s: %w", s.path, err)
	}
	var losses []loss
	_ = json.Unmarshal(data, &losses) // an unreadable node must not keep new losses from being stored
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.loaded.Load() {
		s.ledger.restore(losses)
		s.loaded.Store(true)
	}
	return nil
}

// save writes the losses if they have changed. It does nothing before load has succeeded.
func (s *store) save(ctx context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	losses, changes := s.ledger.snapshot()
	if changes == s.saved || !s.loaded.Load() {
		return nil
	}
	data := encodeLosses(losses)
	err := s.tree.Multi(ctx, meta.SetOp(s.path, data, meta.AnyVersion))
	if errors.Is(err, meta.ErrNoNode) {
		err = metatree.Ensure(ctx, s.tree, s.path, data)
	}
	if err != nil {
		return fmt.Errorf("writing %s: %w", s.path, err)
	}
	s.saved = changes
	return nil
}

// encodeLosses keeps the latest if not all fit.
func encodeLosses(losses []loss) []byte {
	slices.SortFunc(losses, func(a, b loss) int { return cmp.Compare(b.LatestMs, a.LatestMs) })
	kept, size := []json.RawMessage{}, len("[]")
	for _, lost := range losses {
		one, _ := json.Marshal(lost) // cannot fail
		if size+len(one) < maxStoredBytes {
			kept = append(kept, one)
			size += len(one) + len(",")
		}
	}
	data, _ := json.Marshal(kept)
	return data
}
