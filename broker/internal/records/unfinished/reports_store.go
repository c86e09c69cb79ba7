package unfinished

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
	"gregor/internal/meta"
)

// maxStoredBytes is enough for about 500 losses.
const maxStoredBytes = 64 << 10

// store keeps the reports in the metadata. Each broker has a node that only it writes, so a write whose
// outcome is unknown can be repeated.
type store struct {
	tree    meta.Tree
	path    string
	reports *reports
	loaded  atomic.Bool

	mu    sync.Mutex
	saved int // the number of changes to the reports
}

func reportsPath(broker int32) string { return fmt.Sprint("/gregor/unread-losses/", broker) }

// load adds the stored reports to those in memory, once.
func (s *store) load(ctx context.Context) error {
	if s.loaded.Load() {
		return nil
	}
	data, _, err := s.tree.Get(ctx, s.path)
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		return fmt.Errorf("reading %s: %w", s.path, err)
	}
	var list []report
	_ = json.Unmarshal(data, &list) // an unreadable node must not keep new losses from being stored
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.loaded.Load() {
		s.reports.restore(list)
		s.loaded.Store(true)
	}
	return nil
}

// save writes the losses if they have changed. It does nothing before load has succeeded.
func (s *store) save(ctx context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	list, changes := s.reports.snapshot()
	if changes == s.saved || !s.loaded.Load() {
		return nil
	}
	data := encodeReports(list)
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

// encodeReports keeps the latest if not all fit.
func encodeReports(list []report) []byte {
	slices.SortFunc(list, func(a, b report) int { return cmp.Compare(b.LatestMs, a.LatestMs) })
	kept, size := []json.RawMessage{}, len("[]")
	for _, lost := range list {
		one, _ := json.Marshal(lost) // cannot fail
		if size+len(one) < maxStoredBytes {
			kept = append(kept, one)
			size += len(one) + len(",")
		}
	}
	data, _ := json.Marshal(kept)
	return data
}
