package leader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"gregor/broker/internal/tiered/layout"
	"gregor/broker/internal/tiered/objectstore"
	"gregor/broker/internal/tiered/plan"
	"gregor/broker/internal/tiered/segments"
)

// If the metadata has lost all records of a segment, only the store knows of it. So a leader that finds offsets in
// neither tier lists the partition's objects, once.

// relistBatch is how many segments one write lists again.
const relistBatch = 128

// searchState says how far a session is with its search.
type searchState struct {
	wanted, done bool
	conflict     error // why the segments that were found are not used
}

// wantSearch makes the search due, unless it is done.
func (s *Session) wantSearch() searchState {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.search.wanted = true
	return s.search
}

func (s *Session) searchDue() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.search.wanted && !s.search.done
}

func (s *Session) endSearch(conflict error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.search = searchState{done: true, conflict: conflict}
}

// searchStore records the segments of the store that fill gaps as finished.
func (s *Session) searchStore(ctx context.Context) error {
	state, err := s.state(ctx, s.journal.Known().Set)
	if err != nil {
		return err
	}
	found, err := s.findForgotten(ctx, &state)
	if err != nil {
		return fmt.Errorf("looking for missing offsets in the store: %w", err)
	}
	a, b, err := layout.FindConflict(ctx, s.shared.Store, found)
	switch {
	case isIncomplete(err):
		s.endSearch(err)
		return nil
	case err != nil:
		return err
	case a != nil:
		s.endSearch(layout.ConflictError(a, b))
		return nil
	}
	for some := range slices.Chunk(found, relistBatch) {
		if err := s.relist(ctx, state.Remote.Partition, some); err != nil {
			return err
		}
	}
	s.endSearch(nil)
	return nil
}

// findForgotten returns the unlisted copies of this log's history that have offsets of a gap, in the order of their
// starts.
func (s *Session) findForgotten(ctx context.Context, state *plan.State) (found []*layout.Manifest, err error) {
	names, err := s.unlistedCopies(ctx, state.Remote)
	if err != nil {
		return nil, err
	}
	gaps := state.Gaps()
	for _, name := range names {
		manifest, err := layout.ReadManifest(ctx, s.shared.Store, name)
		if isIncomplete(err) || errors.Is(err, layout.ErrEncrypted) {
			s.shared.Logger.Warn("a segment in the store is not listed, and cannot be used", "segment", name, "error", err)
			continue
		}
		if err != nil {
			return nil, err
		}
		segment := segments.FromManifest(manifest)
		fills := func(gap plan.Gap) bool { return segment.Start < gap.Next && segment.End >= gap.From }
		if state.Lineage.Has(segment) && slices.ContainsFunc(gaps, fills) {
			found = append(found, manifest)
		}
	}
	return found, nil
}

// unlistedCopies returns the segments that have all their objects and no record. remote was read before the objects
// are listed, so it has every segment that is being deleted.
func (s *Session) unlistedCopies(ctx context.Context, remote *segments.Set) (names []layout.Name, err error) {
	objects := map[layout.Name]int{}
	for object, err := range s.shared.Store.List(ctx, remote.Partition.Name(segments.Segment{}).PartitionPrefix()) {
		if err != nil {
			return nil, err
		}
		if name, ok := layout.ParseKey(object.Key); ok {
			objects[name]++
		}
	}
	for _, listed := range slices.Concat(remote.Finished, remote.Unfinished) {
		delete(objects, remote.Partition.Name(listed))
	}
	for name, count := range objects {
		if count == len(name.Keys()) {
			names = append(names, name)
		}
	}
	slices.SortFunc(names, func(a, b layout.Name) int { return cmp.Compare(a.StartOffset, b.StartOffset) })
	return names, nil
}

func (s *Session) relist(ctx context.Context, p segments.Partition, found []*layout.Manifest) error {
	var records []segments.Record
	for _, manifest := range found {
		records = append(records, p.History(segments.FromManifest(manifest))...)
	}
	if err := s.change(ctx, func(*plan.State) ([]segments.Record, error) { return records, nil }); err != nil {
		return err
	}
	s.shared.Logger.Warn("segments that were not listed are complete in the store, and are used again",
		"topic", p.Topic, "partition", p.Index, "segments", len(found), "first_offset", found[0].Segment.StartOffset)
	return nil
}

// isIncomplete reports whether a read has failed for a reason that another attempt would not change.
func isIncomplete(err error) bool {
	return errors.Is(err, objectstore.ErrNotFound) || errors.Is(err, objectstore.ErrDamaged)
}
