package metamove

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"gregor/internal/meta"
)

var errCut = errors.New("cut")

// cut ends a move after some changes of either tree.
type cut struct {
	left int
	late bool // the change that fails is made all the same
	goOn bool // later ones do not fail: the process lives and its connection comes back
}

// failing is one of the trees of a move that is cut.
type failing struct {
	meta.Tree
	*cut
}

func (f failing) Multi(ctx context.Context, ops ...meta.Op) error {
	f.left--
	if f.left >= 0 || f.left < -1 && f.goOn {
		return f.Tree.Multi(ctx, ops...)
	}
	if f.left == -1 && f.late {
		if err := f.Tree.Multi(ctx, ops...); err != nil {
			return err
		}
	}
	return errCut
}

// beginning makes the trees of one direction, which have something to do for several steps.
type beginning func(t *testing.T) (from, to *place)

func ways() map[string]beginning { return map[string]beginning{"there": there, "back": back} }

func there(t *testing.T) (from, to *place) {
	t.Helper()
	from = cluster(t)
	clients(t, from, "x")
	return from, open(t)
}

func back(t *testing.T) (from, to *place) {
	t.Helper()
	to, from = there(t)
	move(t, to, from, true)
	put(t, from, "/brokers/topics/b=B")
	clients(t, from, "y")
	var ops []meta.Op
	for i := range stepOps + 1 {
		ops = append(ops, meta.DeleteOp(fmt.Sprintf("/config/clients/x%d", i), meta.AnyVersion))
	}
	must(t, from.Multi(t.Context(), ops...))
	return from, to
}

// clients makes more nodes than go into one step.
func clients(t *testing.T, tree meta.Tree, name string) {
	t.Helper()
	var nodes []string
	for i := range stepOps + 1 {
		nodes = append(nodes, fmt.Sprintf("/config/clients/%s%d=%d", name, i, i))
	}
	put(t, tree, nodes...)
}

// goOn is what a broker may do with a tree.
func goOn(t *testing.T, tree meta.Tree) {
	t.Helper()
	must(t, tree.Multi(t.Context(),
		meta.DeleteOp("/brokers/topics/a/partitions/0/state", meta.AnyVersion), meta.DeleteOp("/brokers/topics/a/partitions/0", meta.AnyVersion),
		meta.DeleteOp("/brokers/topics/a/partitions", meta.AnyVersion), meta.DeleteOp("/brokers/topics/a", meta.AnyVersion),
		meta.DeleteOp("/config/topics/a", meta.AnyVersion), meta.DeleteOp("/admin/delete_topics/a", meta.AnyVersion),
		meta.CreateOp("/brokers/topics/made", []byte("M"), meta.Persistent), meta.CreateOp("/config/topics/made", []byte("M"), meta.Persistent),
		meta.SetOp("/config/users/\u00fc", []byte("changed"), meta.AnyVersion), meta.SetOp(meta.ControllerEpochPath, meta.EncodeEpoch(11), meta.AnyVersion)))
}

// TestCutShort cuts both directions at every change. A broker would start on one side at most then, and the same command ends the move, also when a broker
// has worked on the source meanwhile.
func TestCutShort(t *testing.T) {
	kinds := map[string]cut{"killed": {}, "refused once": {goOn: true}, "not answered once": {goOn: true, late: true}}
	for way, begin := range ways() {
		for kind, c := range kinds {
			for _, oneStep := range []bool{true, false} {
				for _, used := range []bool{true, false} {
					if !used && c.goOn || testing.Short() && oneStep {
						continue
					}
					t.Run(fmt.Sprintf("%s, %s, in one step %v, used meanwhile %v", way, kind, oneStep, used), func(t *testing.T) {
						steps := 0
						for cutShort(t, begin, &cut{left: steps, late: c.late, goOn: c.goOn}, oneStep, used) {
							steps++
						}
						if want := map[bool]int{true: 4, false: 5}[oneStep]; steps < want {
							t.Errorf("done in %d changes", steps)
						}
					})
				}
			}
		}
	}
}

// cutShort is one cut, and false if the move ended before.
func cutShort(t *testing.T, begin beginning, c *cut, oneStep, used bool) bool {
	t.Helper()
	steps := c.left
	from, to := begin(t)
	m := mover(from, to, oneStep)
	m.Source, m.Target = failing{from, c}, failing{to, c}
	_, err := m.Carry(t.Context())
	if err != nil && !errors.Is(err, errCut) {
		t.Fatalf("after %d changes: %v", steps, err)
	}
	if runs(t, from) && runs(t, to) {
		t.Errorf("after %d changes a broker would start on either side", steps)
	}
	if err != nil && used && runs(t, from) {
		goOn(t, from)
	}
	m.Source, m.Target = from, to
	if _, e := m.Carry(t.Context()); e != nil {
		t.Fatalf("after %d changes it cannot be repeated: %v", steps, e)
	}
	if got, want := text(nodesOf(t, to)), text(nodesOf(t, from)); got != want {
		t.Fatalf("after a cut at %d changes\n%s\nis\n%s", steps, want, got)
	}
	if runs(t, from) || !runs(t, to) {
		t.Errorf("repeated after %d changes, and not on the other side", steps)
	}
	return err != nil
}

// TestClusterIDLast: an Apache Kafka does not know the marks, so half a move is no cluster.
func TestClusterIDLast(t *testing.T) {
	for steps := 0; ; steps++ {
		from, to := there(t)
		m := mover(from, to, false)
		m.Target = failing{to, &cut{left: steps}}
		if _, err := m.Carry(t.Context()); err == nil {
			t.Fatal("it is never the last step")
		}
		if _, _, err := to.Get(t.Context(), meta.ClusterIDPath); err == nil {
			if got, want := text(nodesOf(t, to)), text(nodesOf(t, from)); got != want || steps < 3 {
				t.Fatalf("a cluster after %d changes; without an end\n%s\nis\n%s", steps, want, got)
			}
			return
		}
	}
}

var errRunning = errors.New("a broker is there")

// TestBrokerComes: a broker that is found before anything is written leaves no trace; one that is found at the end keeps the source.
func TestBrokerComes(t *testing.T) {
	for way, begin := range ways() {
		from, to := begin(t)
		before, parent := text(nodesOf(t, to)), markedParent(t, to)
		asked, come := 0, 1
		m := mover(from, to, false)
		m.Idle = func(context.Context) error {
			if asked++; asked == come {
				return errRunning
			}
			return nil
		}
		if _, err := m.Carry(t.Context()); !errors.Is(err, errRunning) {
			t.Fatalf("%s: %v", way, err)
		}
		if where, err := Unfinished(t.Context(), to); err != nil || where != "" || text(nodesOf(t, to)) != before || markedParent(t, to) != parent || !runs(t, from) {
			t.Errorf("%s: found at once, and the target is unfinished from %q, %v; or changed", way, where, err)
		}
		asked, come = 0, 2
		if _, err := m.Carry(t.Context()); !errors.Is(err, errRunning) {
			t.Fatalf("%s: %v", way, err)
		}
		if where, err := Unfinished(t.Context(), to); err != nil || where != from.name || !runs(t, from) {
			t.Errorf("%s: found at the end, and the target is unfinished from %q, %v; or the source is marked", way, where, err)
		}
		asked, come = 0, 1
		if _, err := m.Carry(t.Context()); !errors.Is(err, errRunning) {
			t.Fatalf("%s: %v", way, err)
		}
		if where, err := Unfinished(t.Context(), to); err != nil || where != from.name {
			t.Errorf("%s: what an earlier run wrote is marked %q, %v", way, where, err)
		}
		goOn(t, from)
		move(t, from, to, false)
		if got, want := text(nodesOf(t, to)), text(nodesOf(t, from)); got != want {
			t.Errorf("%s: at last\n%s\nis\n%s", way, want, got)
		}
	}
}

func markedParent(t *testing.T, tree meta.Tree) bool {
	t.Helper()
	_, _, err := tree.Get(t.Context(), markParent)
	if err != nil && !errors.Is(err, meta.ErrNoNode) {
		t.Fatal(err)
	}
	return err == nil
}

// TestChangedMeanwhile: a broker that came and went, or a tool, between the looks.
func TestChangedMeanwhile(t *testing.T) {
	from, to := there(t)
	asked := 0
	m := mover(from, to, false)
	m.Idle = func(context.Context) error {
		if asked++; asked == 2 {
			goOn(t, from)
		}
		return nil
	}
	if _, err := m.Carry(t.Context()); !errors.Is(err, ErrChanged) || !runs(t, from) || runs(t, to) {
		t.Errorf("the source changed: %v", err)
	}
	move(t, from, to, false)
	if got, want := text(nodesOf(t, to)), text(nodesOf(t, from)); got != want {
		t.Errorf("at last\n%s\nis\n%s", want, got)
	}

	from, to = cluster(t), open(t)
	m = mover(from, to, false)
	m.Idle = func(context.Context) error {
		put(t, to, "/controller_epoch=what is this")
		return nil
	}
	if _, err := m.Carry(t.Context()); !errors.Is(err, ErrConflict) || markedParent(t, to) || !runs(t, from) {
		t.Errorf("the target changed: %v", err)
	}
}

// TestUnfinishedIsRefused, as the source and as the target of another move.
func TestUnfinishedIsRefused(t *testing.T) {
	from, to := there(t)
	m := mover(from, to, false)
	m.Target = failing{to, &cut{left: 2}}
	if _, err := m.Carry(t.Context()); !errors.Is(err, errCut) {
		t.Fatal(err)
	}
	for name, way := range map[string]*Move{"source": mover(to, open(t), true), "way back": mover(to, from, true), "other target": mover(cluster(t), to, true)} {
		for do, f := range map[string]func(context.Context) (*Plan, error){"plan": way.Plan, "carry": way.Carry} {
			if _, err := f(t.Context()); !errors.Is(err, ErrUnfinished) || !strings.Contains(err.Error(), from.name) || !strings.Contains(err.Error(), to.name) {
				t.Errorf("as %s: %s: %v", name, do, err)
			}
		}
	}
	if !runs(t, from) {
		t.Error("the source cannot be used any more")
	}
}

// TestWhatWasThereBefore: what a cut run did not write stays when the command is repeated.
func TestWhatWasThereBefore(t *testing.T) {
	from, to := there(t)
	others := []string{"/config/topics/others", "/consumers/clients/offsets", "/hbase"}
	put(t, to, "/config", "/config/topics", "/config/topics/others=O", "/consumers", "/consumers/clients", "/consumers/clients/offsets", "/hbase", "/brokers", "/brokers/topics", "/brokers/topics/a=A")
	m := mover(from, to, false)
	m.Source = failing{from, &cut{}}
	if _, err := m.Carry(t.Context()); !errors.Is(err, errCut) {
		t.Fatal(err)
	}
	put(t, to, "/consumers/later", "/consumers/later/offsets")
	must(t, from.Multi(t.Context(), meta.DeleteOp("/config/clients/x1", meta.AnyVersion)))
	move(t, from, to, false)
	for _, path := range append(others, "/consumers/later/offsets") {
		if _, _, err := to.Get(t.Context(), path); err != nil {
			t.Errorf("it is gone: %v", err)
		}
	}
	if _, _, err := to.Get(t.Context(), "/config/clients/x1"); !errors.Is(err, meta.ErrNoNode) {
		t.Errorf("what the source has no more: %v", err)
	}
}

// TestOtherTopics: a topic that only the target has would come into being again, so it is named, also when the source lost it after the cut.
func TestOtherTopics(t *testing.T) {
	from, to := there(t)
	put(t, to, "/brokers", "/brokers/topics", "/brokers/topics/a=A")
	m := mover(from, to, false)
	m.Source = failing{from, &cut{}}
	if _, err := m.Carry(t.Context()); !errors.Is(err, errCut) {
		t.Fatal(err)
	}
	goOn(t, from)
	if _, err := mover(from, to, false).Carry(t.Context()); !errors.Is(err, ErrConflict) || !strings.Contains(err.Error(), "1 topics") || !strings.HasSuffix(err.Error(), ": a") {
		t.Errorf("a topic from before that the source deleted: %v", err)
	}
	other := open(t)
	put(t, other, "/brokers", "/brokers/topics", "/brokers/topics/a=A", "/brokers/topics/z=Z")
	if _, err := mover(cluster(t), other, false).Carry(t.Context()); !errors.Is(err, ErrConflict) || !strings.HasSuffix(err.Error(), ": z") || markedParent(t, other) {
		t.Errorf("a topic that the source never had: %v", err)
	}
}

// TestMovedBefore: the same command after the move has ended does nothing, whatever has become of the target.
func TestMovedBefore(t *testing.T) {
	from, to := cluster(t), open(t)
	move(t, from, to, false)
	goOn(t, to)
	want := text(nodesOf(t, to))
	if p, err := mover(from, to, false).Carry(t.Context()); err != nil || !p.Done || p.Changes() != 0 || text(nodesOf(t, to)) != want {
		t.Errorf("%+v, %v; or the target changed", p, err)
	}
	further := open(t)
	move(t, to, further, true)
	if _, err := mover(from, to, false).Carry(t.Context()); !errors.Is(err, ErrOld) || !strings.Contains(err.Error(), further.name) {
		t.Errorf("moved on: %v", err)
	}
	if _, err := mover(from, further, false).Carry(t.Context()); !errors.Is(err, ErrOld) || !strings.Contains(err.Error(), to.name) {
		t.Errorf("from what is old: %v", err)
	}
	if runs(t, from) || runs(t, to) || !runs(t, further) {
		t.Error("a broker would start on what is old")
	}
	// A target that was lost is filled again.
	lost := &place{open(t).Tree, to.name}
	move(t, from, lost, false)
}
