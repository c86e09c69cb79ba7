package broker

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/controller"
	"gregor/broker/meta"
	"gregor/wire"
)

// silentTree is a tree whose nodes cannot be read while it is silent.
type silentTree struct {
	meta.Tree
	silent atomic.Bool
}

func (s *silentTree) Get(ctx context.Context, path string) ([]byte, int32, error) {
	if s.silent.Load() {
		return nil, 0, errGone
	}
	return s.Tree.Get(ctx, path)
}

// TestOrdersWithoutZooKeeper: an order for which the configuration of a topic must be read, while ZooKeeper does not answer, ends the connection, changes
// nothing and is repeated.
func TestOrdersWithoutZooKeeper(t *testing.T) {
	b := startShared(t, Config{}, t.TempDir())
	tree := &silentTree{Tree: b.tree}
	var err error
	if b.control, err = controller.Open(t.Context(), tree, controller.Config{BrokerID: 0, Shared: true}); err != nil {
		t.Fatal(err)
	}
	give := func(r kmsg.Request) wire.Reply {
		return b.Handle(t.Context(), &wire.Request{Key: r.Key(), Version: r.GetVersion(), Body: r, Conn: &wire.ConnInfo{}, Wake: func() {}})
	}
	lead := func(name string, id byte, epoch int32) kmsg.Request {
		r := leadRequest(7, name, [16]byte{id}, alone(0, 0, epoch))
		r.Version, r.BrokerEpoch = 7, -1
		return r
	}
	tell := tellRequest(8, "new", [16]byte{2}, toldOf(0, 0, 3))
	tell.BrokerEpoch = -1
	give(lead("old", 1, 3))
	tree.silent.Store(true)
	for _, r := range []kmsg.Request{lead("new", 2, 3), tell} {
		reply := give(r)
		if !strings.Contains(reply.Close, "new") || !strings.Contains(reply.Close, errGone.Error()) {
			t.Errorf("%T: reply is %+v", r, reply)
		}
		if b.catalog.ByName("new") != nil {
			t.Errorf("%T: topic is there", r)
		}
	}
	if give(lead("old", 1, 4)); b.catalog.ByName("old").Partition(0).LeaderEpoch() != 4 {
		t.Error("what is known is not led under its new epoch")
	}
	tree.silent.Store(false)
	for _, r := range []kmsg.Request{tell, lead("new", 2, 3)} {
		if reply := give(r); reply.Body == nil {
			t.Errorf("%T again: reply is %+v", r, reply)
		}
	}
	if got := b.catalog.ByName("new"); got == nil || !got.Partition(0).Leadership().IsLeader {
		t.Error("the new topic is not led")
	}
}
