package protection

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"

	"gregor/broker/internal/core/metatree"
	"gregor/internal/meta"
)

// Path is the node of the metadata with the remembered State. Data that was never secured lacks it.
const Path = "/gregor/protection"

// noListener is a name that no listener can have.
const noListener = ""

// Encode returns the data of Path.
func (s State) Encode() []byte {
	data, _ := json.Marshal(s) // it has only booleans, strings and maps of them
	return data
}

// encodeAlone is Encode for a single broker. Values must not outlast a run of release 0.7, under which the settings can
// change unseen. That release leaves no trace of its run, but it replaces the node if the summary is not its own, which
// one more entry ensures. The nodes of a cluster would overwrite each other for ever, so they use [State.AfterRunWith].
func (s State) encodeAlone() []byte {
	if s.Values != nil {
		listeners := map[string]Listener{noListener: {Exception: true}} // it resembles no listener and protects none
		maps.Copy(listeners, s.Listeners)
		s.Listeners = listeners
	}
	return s.Encode()
}

// Decode reads the data of Path, which may be empty. It ignores protections that a later release has added.
func Decode(data []byte) (s State, err error) {
	if len(data) == 0 {
		return s, nil
	}
	if err := json.Unmarshal(data, &s); err != nil {
		return State{}, fmt.Errorf("%s is damaged: %w", Path, err)
	}
	delete(s.Listeners, noListener)
	return s, nil
}

// Read returns the remembered state. A damaged node counts as an authorizer that denies: a secured broker still starts
// and writes it again, and an open one has to say so.
func Read(ctx context.Context, tree meta.Tree) (State, error) {
	data, _, err := read(ctx, tree)
	return decodeOrDeny(data), err
}

func decodeOrDeny(data []byte) State {
	s, err := Decode(data)
	if err != nil {
		return State{Authorizer: true, Deny: true}
	}
	return s
}

// knownPart returns stored data without the fields that a later release has added, which are no reason to replace it.
func knownPart(data []byte) []byte {
	var s State
	if len(data) > 0 && json.Unmarshal(data, &s) != nil {
		return nil
	}
	return s.Encode()
}

// read returns the version -1 if there is no node.
func read(ctx context.Context, tree meta.Tree) (data []byte, version int32, err error) {
	data, version, err = tree.Get(ctx, Path)
	if errors.Is(err, meta.ErrNoNode) {
		return nil, -1, nil
	}
	if err != nil {
		return nil, 0, fmt.Errorf("reading %s: %w", Path, err)
	}
	return data, version, nil
}

// Change replaces the remembered state with the result of change, and returns that.
func Change(ctx context.Context, tree meta.Tree, change func(State) State) (State, error) {
	return store(ctx, tree, change, State.Encode)
}

func store(ctx context.Context, tree meta.Tree, change func(State) State, encode func(State) []byte) (State, error) {
	for {
		stored, version, err := read(ctx, tree)
		before := decodeOrDeny(stored)
		if err != nil {
			return before, err
		}
		after := change(before)
		if !after.Secured() {
			after = State{}
		}
		data := encode(after)
		if bytes.Equal(data, knownPart(stored)) {
			return after, nil
		}
		op := meta.SetOp(Path, data, version)
		if version < 0 {
			op = meta.CreateOp(Path, data, meta.Persistent)
			if err := metatree.Ensure(ctx, tree, path.Dir(Path), nil); err != nil {
				return before, err
			}
		}
		if err := tree.Multi(ctx, op); !errors.Is(err, meta.ErrBadVersion) && !errors.Is(err, meta.ErrNodeExists) {
			return after, err
		}
		if err := metatree.Sync(ctx, tree); err != nil {
			return before, err
		}
	}
}
