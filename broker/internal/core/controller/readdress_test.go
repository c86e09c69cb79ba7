package controller

import (
	"context"
	"testing"

	"gregor/internal/meta"
)

// overtakenTree runs first, once, before the next write.
type overtakenTree struct {
	meta.Tree
	first func()
}

func (o *overtakenTree) Multi(ctx context.Context, ops ...meta.Op) error {
	if first := o.first; first != nil {
		o.first = nil
		first()
	}
	return o.Tree.Multi(ctx, ops...)
}

// A new registration and a change of the listeners may both write the addresses at the same time.
func TestReaddressAfterAnotherWrite(t *testing.T) {
	tree := &overtakenTree{Tree: openTree(t, treeFile(t))}
	c := startOn(t, tree)
	tree.first = func() { must(t, c.Readdress(t.Context(), []Endpoint{{Listener: "A", Host: "first", Port: 1}})) }
	must(t, c.Readdress(t.Context(), []Endpoint{{Listener: "A", Host: "second", Port: 1}}))
	n, err := meta.DecodeBroker([]byte(get(t, tree, meta.BrokerPath(1))))
	if err != nil || n.Endpoints[0].Host != "second" {
		t.Errorf("registered are %+v, error %v", n.Endpoints, err)
	}
}
