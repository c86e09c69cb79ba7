package broker

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"gregor/broker/meta"
)

// unlucky is a tree whose calls fail from one on, for a while.
type unlucky struct {
	meta.Tree
	answerLost bool // a Multi that fails is made all the same

	mu            sync.Mutex
	calls         int
	first, behind int // of the calls that fail, and the next that does not
}

func (u *unlucky) fails() error {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.calls++
	if u.first <= u.calls && u.calls < u.behind {
		return context.DeadlineExceeded
	}
	return nil
}

func (u *unlucky) Get(ctx context.Context, path string) ([]byte, int32, error) {
	if err := u.fails(); err != nil {
		return nil, 0, err
	}
	return u.Tree.Get(ctx, path)
}

func (u *unlucky) Children(ctx context.Context, path string) ([]string, error) {
	if err := u.fails(); err != nil {
		return nil, err
	}
	return u.Tree.Children(ctx, path)
}

func (u *unlucky) Born(ctx context.Context, path string) (int64, error) {
	if err := u.fails(); err != nil {
		return 0, err
	}
	return u.Tree.Born(ctx, path)
}

func (u *unlucky) Watch(ctx context.Context, path string) (<-chan meta.Event, error) {
	if err := u.fails(); err != nil {
		return nil, err
	}
	return u.Tree.Watch(ctx, path)
}

func (u *unlucky) Multi(ctx context.Context, ops ...meta.Op) error {
	err := u.fails()
	if err == nil || u.answerLost {
		if made := u.Tree.Multi(ctx, ops...); made != nil {
			return made
		}
	}
	return err
}

// TestUnluckyLife: whichever calls of a controller to the tree fail, and whether what they were to change was made, all is as it should be in the end.
func TestUnluckyLife(t *testing.T) {
	calm := &unlucky{}
	stewardLife(t, calm)
	const lives = 10
	for i := range lives {
		for _, long := range []int{1, 12} {
			first := 1 + (2*i+long%2)*calm.calls/(2*lives)
			u := &unlucky{first: first, behind: first + long, answerLost: i%2 == 0}
			t.Run(fmt.Sprintf("calls %d to %d of %d answers lost %v", u.first, u.behind-1, calm.calls, u.answerLost), func(t *testing.T) { stewardLife(t, u) })
		}
	}
}

// stewardLife has tools make, grow and delete topics on two brokers, one of which leaves and comes back, and the controller's session end.
func stewardLife(t *testing.T, tree *unlucky) {
	here, there, s := withNeighbour(t)
	tree.Tree = here.tree
	s.tree, here.control = localShared{tree}, here.controlOn(tree)
	here.control.Resign()
	s.look(meta.ControllerPath)

	seven := meta.BrokerPath(neighbour)
	here.change(madeByTool("a", `"0":[0],"1":[7]`), madeByTool("b", `"0":[7]`), madeByTool("c", `"0":[0]`))
	s.until(t, "the topics are led", func() bool {
		return there.has("a", "0:0:0 7:0:0")() && there.has("b", "7:0:0")() && there.has("c", "0:0:0")()
	})
	here.change(meta.DeleteOp(seven, meta.AnyVersion), madeByTool("d", `"0":[7]`), madeByTool("e", `"0":[7],"1":[0]`))
	s.until(t, "those of one are found without the other", func() bool { return here.catalog.ByName("d") != nil && here.catalog.ByName("e") != nil })
	here.mark("e")
	here.mark("c")
	s.until(t, "one is gone", gone("c", here))
	here.change(meta.CreateOp(seven, there.node().Encode(), meta.Ephemeral), madeByTool("c", `"0":[7]`))
	here.change(meta.SetOp(meta.TopicPath("b"), []byte(`{"version":1,"partitions":{"0":[7],"1":[0]}}`), meta.AnyVersion))
	s.until(t, "the other is gone too", gone("e", here, there))
	here.change(meta.DeleteOp(meta.BrokerPath(0), meta.AnyVersion), meta.DeleteOp(meta.ControllerPath, meta.AnyVersion), madeByTool("z", `"0":[0],"1":[7]`))
	s.beginAgain()

	want := "a(0 7) b(7 0) c(7) d(7) z(0 7)"
	for _, b := range []*testBroker{here, there} {
		s.until(t, fmt.Sprintf("broker %d knows all, now %q", b.nodeID, b.leaders()), func() bool { return b.leaders() == want })
	}
	s.until(t, "all topics are watched", func() bool {
		here.admin.Lock()
		defer here.admin.Unlock()
		return s.seat != nil && slices.Equal(slices.Sorted(maps.Keys(s.seat.known)), []string{"a", "b", "c", "d", "z"})
	})
}

// leaders are those of all topics that the broker knows.
func (b *testBroker) leaders() string {
	var all []string
	for _, t := range b.catalog.All() {
		var leaders []string
		for _, p := range t.Partitions() {
			leaders = append(leaders, fmt.Sprint(p.Leadership().Leader))
		}
		all = append(all, t.Name+"("+strings.Join(leaders, " ")+")")
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}
