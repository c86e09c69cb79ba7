package automove

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"

	"gregor/broker/internal/core/metatree"
	"gregor/internal/meta"
	"gregor/internal/protocol"
	"gregor/internal/protocol/placement"
)

// Path is the node that holds the state. Apache Kafka ignores it.
const Path = "/gregor/automatic-moves"

// state is what outlasts a controller. It has no times, because the next controller has another clock.
type state struct {
	Paused      bool    `json:"paused,omitempty"`
	Maintenance []int32 `json:"maintenance,omitempty"`
	// Drained are the brokers that an operator has emptied.
	Drained []int32 `json:"drained,omitempty"`
	// Gone are the brokers that have been absent for the whole time, which the next controller need not wait for again.
	Gone []int32 `json:"gone,omitempty"`
	// Balanced are the brokers that a balance has included. Any other one has joined.
	Balanced []int32 `json:"balanced,omitempty"`
	// Spread has the brokers, with their racks, over which the replicas have been spread.
	Spread map[int32]string `json:"spread,omitempty"`
	Moves  []move           `json:"moves,omitempty"`
	// Rates are the keys that were added to the default configuration of the brokers.
	Rates map[string]string `json:"rates,omitempty"`
	// ConsoleThrottles are removed once nothing is moving.
	ConsoleThrottles []ConsoleThrottle `json:"console_throttles,omitempty"`
}

// move is an automatic move that has started, or is about to.
type move struct {
	placement.Move
	Kind   protocol.MoveKind `json:"kind"`
	Reason string            `json:"reason"`
	// Earlier is the target that To replaces, if the move was redirected.
	Earlier []int32 `json:"earlier,omitempty"`
	// Throttled has the entries that were added to the topic's lists of throttled replicas, by key.
	Throttled map[string][]string `json:"throttled,omitempty"`
}

// awaitsMoves reports whether something has to be cleaned up when moves end.
func (s state) awaitsMoves() bool { return len(s.Moves)+len(s.ConsoleThrottles) > 0 }

func (s state) encode() []byte {
	data, _ := json.Marshal(s) // these types cannot fail
	return data
}

// load reads the state, unless the one in memory is known to be current.
func (r *run) load(ctx context.Context) error {
	if r.stored != nil {
		return nil
	}
	_, _, err := r.Tree.Get(ctx, metatree.FoundedPath)
	if r.founded = err == nil; err != nil && !errors.Is(err, meta.ErrNoNode) {
		return fmt.Errorf("reading %s: %w", metatree.FoundedPath, err)
	}
	if err := r.loadRacks(ctx); err != nil {
		return err
	}
	var s state
	data, version, err := r.Tree.Get(ctx, Path)
	if errors.Is(err, meta.ErrNoNode) {
		version = -1
	} else if err != nil {
		return fmt.Errorf("reading %s: %w", Path, err)
	} else if err := json.Unmarshal(data, &s); err != nil {
		return fmt.Errorf("%s cannot be read, so delete that node of the metadata: %w", Path, err)
	}
	r.state, r.stored, r.version = s, s.encode(), version
	return nil
}

// save writes the state if it has changed, and only while this broker is the controller.
func (r *run) save(ctx context.Context) (err error) {
	data := r.state.encode()
	if bytes.Equal(data, r.stored) {
		return nil
	}
	op := meta.SetOp(Path, data, r.version)
	if r.version < 0 {
		op, err = meta.CreateOp(Path, data, meta.Persistent), metatree.Ensure(ctx, r.Tree, path.Dir(Path), nil)
	}
	if err == nil {
		err = r.Metadata.Commit(ctx, op)
	}
	if err != nil {
		r.stored = nil
		return fmt.Errorf("writing %s: %w", Path, err)
	}
	r.stored, r.version = data, r.version+1
	return nil
}

// with returns the sorted union of ids and more.
func with(ids []int32, more ...int32) []int32 {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(ids, more))))
}

// without returns the elements of all that are not among some.
func without[T comparable](all []T, some ...T) []T {
	return where(all, func(item T) bool { return !slices.Contains(some, item) })
}

func where[T any](all []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(item T) bool { return !keep(item) })
}
