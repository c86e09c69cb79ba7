package zk

import (
	"context"
	"testing"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/internal/meta"
)

// before calls a function before the first Multi.
type before struct {
	meta.Tree
	do func()
}

func (b *before) Multi(ctx context.Context, ops ...meta.Op) error {
	if b.do != nil {
		b.do()
		b.do = nil
	}
	return b.Tree.Multi(ctx, ops...)
}

// TestGeneratedIDLost: a broker whose request for an id was lost does not take the id that another broker got meanwhile.
func TestGeneratedIDLost(t *testing.T) {
	p := startProxy(t, server(t))
	chroot := below(t, "")
	tree, other := open(t, p.addr+chroot), open(t, p.target+chroot)
	if err := meta.EnsureRoot(t.Context(), other); err != nil {
		t.Fatal(err)
	}
	theirs := make(chan int32, 1)
	ours, err := controller.NextBrokerID(t.Context(), &before{tree, func() {
		p.stall(true) // the request does not arrive
		time.AfterFunc(200*time.Millisecond, func() {
			id, err := controller.NextBrokerID(t.Context(), other, 1000)
			if err != nil {
				t.Error(err)
			}
			theirs <- id
			p.cut(true)
			p.stall(false)
			p.cut(false)
		})
	}}, 1000)
	if err != nil {
		t.Fatal(err)
	}
	if id := <-theirs; id == ours {
		t.Errorf("two brokers have the id %d", id)
	}
}
