package export

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"gregor/internal/meta"
	"gregor/internal/testkit/shorttest"
)

var errKilled = errors.New("killed")

// interrupted is a tree that calls at in place of one write. If that returns an error, the process is dead.
type interrupted struct {
	meta.Tree
	left int // writes before that one
	at   func(write func() error) error
	dead bool
}

func (i *interrupted) Multi(ctx context.Context, ops ...meta.Op) error {
	write := func() error { return i.Tree.Multi(ctx, ops...) }
	if i.dead {
		return errKilled
	}
	if i.left--; i.left != -1 {
		return write()
	}
	err := i.at(write)
	i.dead = errors.Is(err, errKilled)
	return err
}

func (i *interrupted) Get(ctx context.Context, path string) ([]byte, int32, error) {
	if i.dead {
		return nil, 0, errKilled
	}
	return i.Tree.Get(ctx, path)
}

// scene is a cluster in which the export on victim is interrupted. That on first may have run before.
type scene struct {
	nodes               []*node
	first, victim, last *node
	target              meta.Tree
	step                int
}

// run runs the victim's export, and reports whether it got as far as the interruption.
func (s scene) run(t *testing.T, at func(write func() error) error) bool {
	t.Helper()
	tree := &interrupted{Tree: s.target, left: s.step, at: at}
	if _, err := s.victim.export(tree).Run(t.Context()); !errors.Is(err, errKilled) {
		must(t, err)
	}
	s.check(t, "after the interrupted run")
	return tree.left < 0
}

func (s scene) check(t *testing.T, when string) {
	t.Helper()
	checkInvariant(t, s.nodes, s.target, fmt.Sprintf("write %d, %s", s.step, when))
}

// finishWith checks that one run on each of two nodes completes the export.
func (s scene) finishWith(t *testing.T, nodes ...*node) {
	t.Helper()
	for _, n := range nodes {
		n.run(t, s.target)
		s.check(t, fmt.Sprint("after node ", n.Self.Node))
	}
	if !usable(t, s.target) {
		t.Fatalf("write %d: the export is not complete", s.step)
	}
}

// atEveryWrite calls play for every order of the nodes and every write, until it reports that there are no more.
func atEveryWrite(t *testing.T, play func(*testing.T, scene) bool) {
	t.Parallel()
	orders := [][3]int{{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}}
	logs := threeNodes(t)
	for i, order := range shorttest.Pick(orders, orders[:1]) {
		for j, second := range []bool{false, true} {
			newTarget := []func(*testing.T) meta.Tree{emptyTarget, movedTarget}[(i+j)%2]
			t.Run(fmt.Sprintf("order %v, second %v", order, second), func(t *testing.T) {
				for step := 0; ; step++ {
					nodes := []*node{{Log: logs[0].Log}, {Log: logs[1].Log}, {Log: logs[2].Log}}
					s := scene{nodes, nodes[order[0]], nodes[order[1]], nodes[order[2]], newTarget(t), step}
					if second {
						s.first.run(t, s.target)
					}
					if reached := play(t, s); !reached && step < 2 {
						t.Fatalf("a run has only %d writes", step)
					} else if !reached {
						return
					}
				}
			})
		}
	}
}

func kill(func() error) error { return errKilled }

func TestRepeatingFinishesAKilledRun(t *testing.T) {
	atEveryWrite(t, func(t *testing.T, s scene) bool {
		reached := s.run(t, kill)
		s.finishWith(t, s.victim, s.first)
		return reached
	})
}

func TestOthersFinishIfAKilledNodeNeverReturns(t *testing.T) {
	atEveryWrite(t, func(t *testing.T, s scene) bool {
		reached := s.run(t, kill)
		s.finishWith(t, s.last, s.first)
		return reached
	})
}

func TestLostResponse(t *testing.T) {
	atEveryWrite(t, func(t *testing.T, s scene) bool {
		reached := s.run(t, func(write func() error) error { return errors.Join(write(), errKilled) })
		s.finishWith(t, s.first, s.victim)
		return reached
	})
}

func TestOverlappingRuns(t *testing.T) {
	atEveryWrite(t, func(t *testing.T, s scene) bool {
		reached := s.run(t, func(write func() error) error {
			s.last.run(t, s.target)
			return write()
		})
		if reached {
			s.finishWith(t) // both have returned without an error
		}
		return reached
	})
}

// The last write of a killed run reaches ZooKeeper after the export was cancelled on that node.
func TestCancelAndLateWrite(t *testing.T) {
	atEveryWrite(t, func(t *testing.T, s scene) bool {
		late := func() error { return nil }
		reached := s.run(t, func(write func() error) error { late = write; return errKilled })
		wasComplete := usable(t, s.target)
		if err := s.victim.export(s.target).Cancel(t.Context()); wasComplete != errors.Is(err, ErrFinished) {
			t.Fatalf("write %d: complete is %v, and Cancel returns %v", s.step, wasComplete, err)
		}
		if s.victim.frozen != wasComplete {
			t.Fatalf("write %d: complete is %v, and frozen is %v", s.step, wasComplete, s.victim.frozen)
		}
		_ = late() // it may fail
		s.check(t, "after the late write")
		s.first.run(t, s.target)
		s.check(t, "with one frozen node")
		s.finishWith(t, s.last, s.first)
		return reached
	})
}

func TestNoReportWithoutFreezing(t *testing.T) {
	nodes, target := threeNodes(t), newMemoryTree()
	e := nodes[1].export(target)
	e.Freeze = func() error { return errKilled }
	if _, err := e.Run(t.Context()); !errors.Is(err, errKilled) {
		t.Fatal(err)
	}
	if r := nodes[2].run(t, target); r.Needed != 1 {
		t.Errorf("got %+v, want one more node", r)
	}
}
