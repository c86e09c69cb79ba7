package delivery

import (
	"context"
	"slices"
	"sync"
	"time"
)

// stuckInterval is how often a round that does not end stores which of its batches are written.
const stuckInterval = time.Second

// storedRound adds to the stored intent of a round what the next leader may be unable to learn from the target.
type storedRound struct {
	save func(context.Context, *intent) error

	mu      sync.Mutex // held during a save
	intent  intent
	written []int32 // includes intent.Written
}

func (s *session) newStoredRound(r *round) *storedRound {
	return &storedRound{
		save:   func(ctx context.Context, in *intent) error { return s.save(ctx, r.cursor, in) },
		intent: *r.intent, written: slices.Clone(r.Written),
	}
}

// cover returns the intent once a search for its batches would find one with the given timestamp.
func (s *storedRound) cover(ctx context.Context, timestamp int64) (*intent, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	in := s.intent
	if timestamp >= in.searchFrom() {
		return &in, nil
	}
	in.Earliest = &timestamp
	return &in, s.replace(ctx, in)
}

func (s *storedRound) markWritten(partition int32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.written = append(s.written, partition)
}

// saveWrittenUntil stores the written partitions now and then. One partition can hold a round up until the others have
// forgotten its producer and deleted its batches.
func (s *storedRound) saveWrittenUntil(ctx context.Context, done <-chan struct{}) error {
	ticker := time.NewTicker(stuckInterval)
	defer ticker.Stop()
	for {
		select {
		case <-done:
			return nil
		case <-ticker.C:
		}
		if err := s.saveWritten(ctx); err != nil {
			return err
		}
	}
}

func (s *storedRound) saveWritten(ctx context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	in := s.intent
	if len(in.Written) == len(s.written) {
		return nil
	}
	in.Written = s.written
	return s.replace(ctx, in)
}

// replace stores in. s.mu must be held.
func (s *storedRound) replace(ctx context.Context, in intent) error {
	if err := s.save(ctx, &in); err != nil {
		return err
	}
	s.intent = in
	return nil
}
