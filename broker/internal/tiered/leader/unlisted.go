package leader

import (
	"context"
	"errors"
	"fmt"
	"math"

	"gregor/broker/internal/tiered/layout"
	"gregor/broker/internal/tiered/plan"
	"gregor/broker/internal/tiered/segments"
)

// Copies that the metadata has lost must go with their records too. A leader lists the partition's objects when its log
// start first moves, and again only when that passes an unlisted copy. Copies below the start that it inherited stay,
// because a restore leaves them there.

func (s *Session) unlistedDue(start int64) bool { return start > s.nextUnlisted.Load() }

// giveUpUnlisted starts the deletion of unlisted copies that the log start has passed, and reports whether it found any.
func (s *Session) giveUpUnlisted(ctx context.Context) (found bool, err error) {
	state, err := s.state(ctx, s.journal.Known().Set)
	if err != nil || !s.unlistedDue(state.Start) {
		return false, err
	}
	passed, next, err := s.findPassed(ctx, &state)
	if err != nil {
		return false, fmt.Errorf("looking for unlisted segments in the store: %w", err)
	}
	if len(passed) == 0 {
		s.nextUnlisted.Store(next)
		return false, nil
	}
	return true, s.change(ctx, func(state *plan.State) (records []segments.Record, _ error) {
		for _, segment := range passed {
			if segment.State = segments.DeleteStarted; !state.Remote.Copying(segment.ID) {
				records = append(records, state.Remote.Partition.History(segment)...)
			}
		}
		return records, nil
	})
}

// findPassed returns some unlisted copies below the log start. If there are none, no other ends before next.
func (s *Session) findPassed(ctx context.Context, state *plan.State) (passed []segments.Segment, next int64, err error) {
	names, err := s.unlistedCopies(ctx, state.Remote)
	next = math.MaxInt64
	for _, name := range names {
		if name.StartOffset >= state.Start || len(passed) == relistBatch {
			return passed, min(next, name.StartOffset), nil
		}
		switch manifest, err := layout.ReadManifest(ctx, s.shared.Store, name); {
		case isIncomplete(err) || errors.Is(err, layout.ErrEncrypted): // its end is not known
		case err != nil:
			return nil, 0, err
		case manifest.Segment.EndOffset >= state.Start:
			next = min(next, manifest.Segment.EndOffset)
		case manifest.Segment.EndOffset >= s.nextUnlisted.Load():
			passed = append(passed, segments.FromManifest(manifest))
		}
	}
	return passed, next, err
}
