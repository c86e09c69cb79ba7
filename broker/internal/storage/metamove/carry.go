package metamove

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"gregor/internal/meta"
)

// ErrOld is a source that was itself moved away.
var ErrOld = errors.New("the metadata is old")

// ErrUnfinished is a tree into which another move has begun that did not end.
var ErrUnfinished = errors.New("a move was cut short")

// ErrChanged is a source that changed while it was moved.
var ErrChanged = errors.New("the metadata changed while it was moved: somebody uses it")

// Move is a move from one tree to another. The trees stay the caller's.
type Move struct {
	Source, Target meta.Tree
	// From and To name the trees in each other's marks. Who repeats a move names them the same.
	From, To string
	// OneStep says that the target takes a change of any size in one step.
	OneStep bool
	// Idle returns nil if no broker uses either tree. What was written to a tree before must be seen by brokers that it does not find: they
	// register before they look for marks.
	Idle func(context.Context) error
}

// CheckSource refuses a source that was moved to another place, or has only a part of what was to be moved there.
func (m *Move) CheckSource(ctx context.Context) error {
	from, err := Unfinished(ctx, m.Source)
	if err != nil {
		return err
	}
	if from != "" {
		return fmt.Errorf("%w: in %s is only a part of what was to be moved there from %s: repeat that command first", ErrUnfinished, m.From, from)
	}
	to, err := Moved(ctx, m.Source)
	if err == nil && to != "" && to != m.To {
		err = fmt.Errorf("%w: that of %s was moved to %s before", ErrOld, m.From, to)
	}
	return err
}

// Plan looks at both trees and says what is to be done. Nothing is written.
func (m *Move) Plan(ctx context.Context) (*Plan, error) {
	if err := m.CheckSource(ctx); err != nil {
		return nil, err
	}
	from, err := Unfinished(ctx, m.Target)
	if err != nil {
		return nil, err
	}
	if from != "" && from != m.From {
		return nil, fmt.Errorf("%w: %w: in %s is a part of what was to be moved there from %s, not from %s: repeat that command, or empty it",
			ErrConflict, ErrUnfinished, m.To, from, m.From)
	}
	p := &Plan{Resumed: from != ""}
	if !p.Resumed {
		p.Done, err = m.ended(ctx)
	}
	if err == nil {
		err = m.plan(ctx, p)
	}
	if err != nil {
		return nil, err
	}
	return p, nil
}

// plan reads the source and, if there is something to do, compares it with the target.
func (m *Move) plan(ctx context.Context, p *Plan) error {
	var err error
	if p.nodes, err = Read(ctx, m.Source); err != nil {
		return err
	}
	if err = p.count(); err == nil {
		err = p.sameCluster(ctx, m.Target)
	}
	if err != nil || p.Done {
		return err
	}
	if p.ids, err = m.idsBehind(ctx); err != nil {
		return err
	}
	return p.compare(ctx, m.Target)
}

// idsBehind is how many broker ids the source has generated more than the target: the version of a node counts them, and what a new one got must not be given
// again.
func (m *Move) idsBehind(ctx context.Context) (int32, error) {
	var versions [2]int32
	for i, tree := range []meta.Tree{m.Source, m.Target} {
		var err error
		if _, versions[i], err = tree.Get(ctx, meta.BrokerSequencePath); err != nil && !errors.Is(err, meta.ErrNoNode) {
			return 0, err
		}
	}
	return max(versions[0]-versions[1], 0), nil
}

// Carry plans the move and carries it out. From the first change on, at least one of the trees is marked, so that a
// broker starts on the other only, or on none. After an error or a kill, it may be repeated until it ends.
func (m *Move) Carry(ctx context.Context) (*Plan, error) {
	p, err := m.Copy(ctx)
	if err != nil || p.Done {
		return p, err
	}
	undo, err := mark(ctx, m.Source, MovedPath, m.To)
	if err != nil {
		return nil, fmt.Errorf("marking %s; repeat the command: %w", m.From, err)
	}
	if err := m.unused(ctx, p.nodes); err != nil {
		return nil, takeBack(ctx, m.Source, undo, err)
	}
	if err := p.end(ctx, m.Target); err != nil {
		return nil, fmt.Errorf("ending the move to %s; repeat the command: %w", m.To, err)
	}
	return p, nil
}

// Copy is the first half of Carry. It only reads the source, and leaves the target marked as unfinished.
//
// The plan is made twice: a target that belongs to others must not be marked, and what was found before the mark was
// there may have changed.
func (m *Move) Copy(ctx context.Context) (*Plan, error) {
	p, err := m.Plan(ctx)
	if err != nil || p.Done {
		return p, err
	}
	undo, err := mark(ctx, m.Target, UnfinishedPath, m.From)
	if err != nil {
		return nil, fmt.Errorf("marking %s: %w", m.To, err)
	}
	if err = m.Idle(ctx); err == nil {
		p = &Plan{Resumed: p.Resumed}
		err = m.plan(ctx, p)
	}
	if err != nil {
		return nil, takeBack(ctx, m.Target, undo, err)
	}
	if err := p.write(ctx, m.Target, m.OneStep); err != nil {
		return nil, fmt.Errorf("writing to %s, which is unfinished until the command is repeated: %w", m.To, err)
	}
	return p, nil
}

// unused says that nobody has used the source, which is marked now, since nodes were read.
func (m *Move) unused(ctx context.Context, nodes []Node) error {
	if err := m.Idle(ctx); err != nil {
		return err
	}
	now, err := Read(ctx, m.Source)
	if err != nil {
		return err
	}
	if !slices.EqualFunc(now, nodes, func(a, b Node) bool { return a.Path == b.Path && bytes.Equal(a.Data, b.Data) }) {
		return fmt.Errorf("%w: repeat the command when %s is at rest", ErrChanged, m.From)
	}
	return nil
}

// end makes the target the one that counts.
func (p *Plan) end(ctx context.Context, target meta.Tree) error {
	ops := []meta.Op{meta.DeleteOp(UnfinishedPath, meta.AnyVersion)}
	if p.Unmark {
		ops = append(ops, meta.DeleteOp(MovedPath, meta.AnyVersion))
	}
	return target.Multi(ctx, ops...)
}

// ended finds out whether the move was made before, to the end: the source is marked, and the target has a cluster. What the target has become since does
// not count. A target that has lost everything is filled again.
func (m *Move) ended(ctx context.Context) (bool, error) {
	to, err := Moved(ctx, m.Source)
	if err != nil || to == "" {
		return false, err
	}
	further, err := Moved(ctx, m.Target)
	if err != nil {
		return false, err
	}
	if further != "" {
		return false, fmt.Errorf("%w: that of %s was moved to %s before, and from there to %s", ErrOld, m.From, m.To, further)
	}
	_, _, err = m.Target.Get(ctx, meta.ClusterIDPath)
	if errors.Is(err, meta.ErrNoNode) {
		return false, nil
	}
	return err == nil, err
}
