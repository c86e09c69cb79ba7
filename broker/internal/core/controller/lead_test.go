package controller

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"gregor/internal/meta"
)

// TestElectLeaders follows one topic while brokers leave and come, and their replicas cannot be used.
func TestElectLeaders(t *testing.T) {
	tree := openTree(t, treeFile(t))
	c := startOn(t, tree)
	ctx := t.Context()
	for _, id := range []int32{2, 3} {
		must(t, tree.Multi(ctx, meta.CreateOp(meta.BrokerPath(id), meta.BrokerNode{}.Encode(), meta.Ephemeral)))
	}
	topic := newTopic("t", 0, nil)
	addPartitions(topic, []int32{1, 2}, []int32{2, 3}, []int32{3, 2})
	must(t, c.store(ctx, topic))
	for _, step := range []struct {
		live    []int32
		lost    []int32
		changed string
		want    string
	}{
		{[]int32{1, 2, 3}, nil, "[]", "1/0[1 2] 2/0[2 3] 3/0[3 2]"},
		{[]int32{1, 3}, nil, "[0 1 2]", "1/1[1] 3/1[3] 3/1[3]"},
		{[]int32{1}, nil, "[1 2]", "1/1[1] -1/2[3] -1/2[3]"},
		{[]int32{1, 2}, nil, "[]", "1/1[1] -1/2[3] -1/2[3]"},
		{[]int32{1, 2, 3}, nil, "[1 2]", "1/1[1] 3/3[3] 3/3[3]"},
		{[]int32{1, 2, 3}, []int32{3}, "[1 2]", "1/1[1] -1/4[3] -1/4[3]"},
		{[]int32{1, 2, 3}, []int32{3}, "[]", "1/1[1] -1/4[3] -1/4[3]"},
		{[]int32{2, 3}, nil, "[0 1 2]", "-1/2[1] 3/5[3] 3/5[3]"},
	} {
		topics, err := c.Load(ctx)
		must(t, err)
		changes, err := c.ElectLeaders(ctx, topics, step.live, func(*Topic, int32) []int32 { return step.lost })
		must(t, err)
		changed := "[]"
		if len(changes) > 0 {
			changed = fmt.Sprint(changes[0].Partitions)
		}
		again, err := c.Load(ctx)
		must(t, err)
		if got := leaders(&topics[0]); got != step.want || changed != step.changed || leaders(&again[0]) != step.want {
			t.Errorf("live %v without %v: %s changed %s, in the tree %s; want %s changed %s", step.live, step.lost, got, changed, leaders(&again[0]), step.want, step.changed)
		}
	}
}

// TestElected: who leads and who stays in sync, from replicas that all were.
func TestElected(t *testing.T) {
	for _, tt := range []struct {
		leader     int32
		live, lost []int32
		want       string
	}{
		{1, []int32{1, 2, 3}, nil, "1/5[1 2 3]"},
		{1, []int32{1, 2}, nil, "1/6[1 2]"},
		{1, []int32{1, 2, 3}, []int32{2}, "1/6[1 3]"},
		{1, []int32{2, 3}, nil, "2/6[2 3]"},
		{1, []int32{1, 2, 3}, []int32{1}, "2/6[2 3]"},
		{1, []int32{3}, nil, "3/6[3]"},
		{1, nil, nil, "-1/6[1 2 3]"},
		{1, []int32{2, 3}, []int32{2, 3}, "-1/6[1 2 3]"},
		{-1, nil, nil, "-1/5[1 2 3]"},
		{-1, []int32{3}, nil, "3/6[3]"},
	} {
		p := Partition{Replicas: []int32{1, 2, 3}, ISR: []int32{1, 2, 3}, Leader: tt.leader, LeaderEpoch: 5}
		next, ok := (&Controller{}).elected(&p, tt.live, tt.lost)
		if got := leaders(&Topic{Partitions: []Partition{next}}); got != tt.want || ok != (next.LeaderEpoch == 6) {
			t.Errorf("leader %d, live %v, lost %v: %s, %v; want %s", tt.leader, tt.live, tt.lost, got, ok, tt.want)
		}
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func leaders(t *Topic) (s string) {
	for i, p := range t.Partitions {
		if i > 0 {
			s += " "
		}
		s += fmt.Sprintf("%d/%d%v", p.Leader, p.LeaderEpoch, p.ISR)
	}
	return s
}

// TestElectTwice: a second broker does not get a seat that is taken, and nobody changes anything without one.
func TestElectTwice(t *testing.T) {
	tree := openTree(t, treeFile(t))
	one := startOn(t, tree)
	two, err := Open(t.Context(), tree, Config{BrokerID: 2, Shared: true})
	must(t, err)
	must(t, two.Register(t.Context(), nil))
	if holder, err := two.Elect(t.Context()); err != nil || holder != 1 || two.Seated() || two.Epoch() != -1 {
		t.Fatalf("the seat has %d, %v; epoch %d", holder, err, two.Epoch())
	}
	if _, err := two.create(t.Context(), "t", 1, nil); !errors.Is(err, ErrNotController) {
		t.Errorf("topic without a seat: %v", err)
	}
	must(t, tree.Multi(t.Context(), meta.DeleteOp(meta.ControllerPath, meta.AnyVersion)))
	if holder, err := two.Elect(t.Context()); err != nil || holder != 2 || two.Epoch() != one.Epoch()+1 {
		t.Fatalf("the seat has %d, %v; epoch %d", holder, err, two.Epoch())
	}
	if _, err := one.create(t.Context(), "t", 1, nil); !errors.Is(err, ErrNotController) || one.Seated() {
		t.Errorf("topic by the former controller: %v", err)
	}
	// A node of an attempt whose answer was lost does not keep the seat empty.
	two.Resign()
	if holder, err := two.Elect(t.Context()); err != nil || holder != 2 || !two.Seated() {
		t.Fatalf("the seat has %d, %v", holder, err)
	}
}

// rivalTree has somebody else act before the first removal of a controller's node.
type rivalTree struct {
	meta.Tree
	rival func()
}

func (r *rivalTree) Multi(ctx context.Context, ops ...meta.Op) error {
	if last := ops[len(ops)-1]; last.Kind() == meta.OpDelete && last.Path() == meta.ControllerPath && r.rival != nil {
		act := r.rival
		r.rival = nil
		act()
	}
	return r.Tree.Multi(ctx, ops...)
}

// TestElectKeepsTheNext: a broker finds its own earlier node on the seat; when that has gone and another has the seat before it is removed, the other keeps it.
func TestElectKeepsTheNext(t *testing.T) {
	tree := openTree(t, treeFile(t))
	startOn(t, tree).Resign()
	next, err := Open(t.Context(), tree, Config{BrokerID: 2, Shared: true})
	must(t, err)
	must(t, next.Register(t.Context(), nil))
	slow := &rivalTree{Tree: tree, rival: func() {
		must(t, tree.Multi(t.Context(), meta.DeleteOp(meta.ControllerPath, meta.AnyVersion)))
		if holder, err := next.Elect(t.Context()); err != nil || holder != 2 {
			t.Fatalf("the seat has %d, %v", holder, err)
		}
	}}
	one, err := Open(t.Context(), slow, Config{BrokerID: 1, Shared: true})
	must(t, err)
	if holder, err := one.Elect(t.Context()); err != nil || holder != 2 || one.Seated() {
		t.Errorf("the seat has %d, %v", holder, err)
	}
	if holder, err := next.Holder(t.Context()); err != nil || holder != 2 || slow.rival != nil {
		t.Errorf("the seat has %d, %v", holder, err)
	}
}
