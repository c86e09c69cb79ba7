package leader

import (
	"context"
	"fmt"

	"gregor/broker/internal/tiered/layout"
	"gregor/broker/internal/tiered/plan"
	"gregor/broker/internal/tiered/segments"
)

// If the metadata has lost the record that finished a copy, that copy looks interrupted, although the local segment
// may be gone. The manifest is stored last, so it proves that the copy is complete.

// nextToResume returns an unfinished copy with records that exist nowhere else, unless it is known to be incomplete.
func (s *Session) nextToResume(state *plan.State) (segments.Segment, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, segment := range state.Remote.Unfinished {
		if segment.ID != s.copying && !s.incomplete[segment.ID] && state.OnlyCopy(segment) {
			return segment, true
		}
	}
	return segments.Segment{}, false
}

// resume records a copy as finished if all its objects are in the store. Otherwise it leaves them as they are.
func (s *Session) resume(ctx context.Context, p segments.Partition, segment segments.Segment) error {
	manifest, err := layout.ReadManifest(ctx, s.shared.Store, p.Name(segment))
	if err == nil {
		err = layout.Probe(ctx, s.shared.Store, p.Name(segment))
	}
	if isIncomplete(err) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.incomplete[segment.ID] = true
		return nil
	}
	if err != nil {
		return fmt.Errorf("looking for the copy of offsets %d to %d: %w", segment.Start, segment.End, err)
	}
	segment.State, segment.MaxTimestamp = segments.CopyFinished, manifest.Segment.MaxTimestamp
	segment.TxnIndexEmpty = manifest.Indexes.Transaction == nil
	return s.change(ctx, func(state *plan.State) ([]segments.Record, error) {
		if !state.Remote.Copying(segment.ID) {
			return nil, nil
		}
		s.shared.Logger.Warn("a copy that is listed as unfinished is complete in the store, and is used again",
			"topic", p.Topic, "partition", p.Index, "first_offset", segment.Start, "last_offset", segment.End)
		return p.History(segment), nil
	})
}
