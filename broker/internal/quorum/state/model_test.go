package state

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"gregor/broker/internal/quorum/rpc"
	"gregor/internal/meta"
	"gregor/internal/meta/treetest"
)

// sessionTree is a meta.Tree that applies its own entries, as one session of a machine.
type sessionTree struct {
	*Machine
	mu      sync.Mutex
	id, seq uint64
}

func begin(m *Machine, nodeID int32) *sessionTree {
	entry := BeginSession(rpc.Member{Node: nodeID, Directory: "d"}, m.Applied())
	return &sessionTree{Machine: m, id: apply(m, entry).Session}
}

func apply(m *Machine, entry []byte) Result { return m.Apply(m.Applied()+1, entry) }

func (s *sessionTree) Multi(ctx context.Context, ops ...meta.Op) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, _, err := s.Get(ctx, "/"); err != nil {
		return err
	}
	s.seq++
	entry, err := Multi(s.id, s.seq, s.seq, ops)
	if err != nil {
		return err
	}
	return apply(s.Machine, entry).Err
}

func (s *sessionTree) Close() error {
	s.Machine.Close()
	return nil
}

func must(t testing.TB, tree meta.Tree, ops ...meta.Op) {
	t.Helper()
	if err := tree.Multi(t.Context(), ops...); err != nil {
		t.Fatal(err)
	}
}

func encode(t testing.TB, m *Machine) []byte {
	t.Helper()
	s, err := m.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	var b bytes.Buffer
	if n, err := s.WriteTo(&b); err != nil || n != int64(b.Len()) {
		t.Fatalf("wrote %d of %d bytes: %v", n, b.Len(), err)
	}
	return b.Bytes()
}

func restore(t testing.TB, snapshot []byte) *Machine {
	t.Helper()
	m := New()
	if err := m.Restore(bytes.NewReader(snapshot)); err != nil {
		t.Fatal(err)
	}
	return m
}

// dump lists the nodes at and below path.
func dump(t *testing.T, tree meta.Tree, path string) string {
	t.Helper()
	data, version, err := tree.Get(t.Context(), path)
	if err != nil {
		t.Fatal(err)
	}
	names, err := tree.Children(t.Context(), path)
	if err != nil {
		t.Fatal(err)
	}
	text := fmt.Sprintf("%s %d %q\n", path, version, data)
	for _, name := range names {
		text += dump(t, tree, strings.TrimSuffix(path, "/")+"/"+name)
	}
	return text
}

func TestContract(t *testing.T) {
	treetest.Run(t, func(*testing.T) meta.Tree { return begin(New(), 1) })
}

func randomOps(r *rand.Rand) []meta.Op {
	names := []string{"a", "a", "a", "b", "b", "b", "c", "s0000000000", "s0000000003", ""}
	ops := make([]meta.Op, 1+r.IntN(3)/2)
	for i := range ops {
		path := ""
		for range 1 + r.IntN(3) {
			path += "/" + names[r.IntN(len(names))]
		}
		data, version := fmt.Append(nil, r.IntN(100)), int32(r.IntN(4)/2*r.IntN(3))-1
		ops[i] = []meta.Op{
			meta.CreateOp(path, data, meta.Persistent), meta.CreateOp(path, nil, meta.Persistent),
			meta.CreateOp(path, data, meta.Ephemeral), meta.SequentialOp(path[:strings.LastIndex(path, "/")]+"/s", data),
			meta.SetOp(path, data, version), meta.CheckOp(path, version),
			meta.DeleteOp(path, version), meta.DeleteOp(path, version),
		}[r.IntN(8)]
	}
	return ops
}

func openLocal(t *testing.T, file string) *meta.Local {
	t.Helper()
	local, err := meta.OpenLocal(file)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = local.Close() })
	return local
}

// Each round is one session, which for meta.Local lasts until it is closed.
func TestAgreesWithLocal(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	file := filepath.Join(t.TempDir(), meta.FileName)
	m, succeeded := New(), 0
	for round := range 6 {
		m = restore(t, encode(t, m))
		local, tree := openLocal(t, file), begin(m, 1)
		var events [][2]<-chan meta.Event
		for _, path := range []string{"/", "/a", "/a/b", "/c"} {
			want, _ := local.Watch(t.Context(), path)
			got, _ := tree.Watch(t.Context(), path)
			events = append(events, [2]<-chan meta.Event{got, want})
		}
		for range 400 {
			ops := randomOps(r)
			got, want := tree.Multi(t.Context(), ops...), local.Multi(t.Context(), ops...)
			if fmt.Sprint(got) != fmt.Sprint(want) {
				t.Fatalf("%+v: got %v, want %v", ops, got, want)
			}
			if got == nil {
				succeeded++
			}
			for i, pair := range events {
				if got, want := fired(pair[0]), fired(pair[1]); got != want {
					t.Fatalf("%+v: watch %d fired: %t, want %t", ops, i, got, want)
				}
			}
		}
		if got, want := dump(t, tree, "/"), dump(t, local, "/"); got != want {
			t.Fatalf("round %d: got\n%s\nwant\n%s", round, got, want)
		}
		if err := local.Close(); err != nil {
			t.Fatal(err)
		}
	}
	if succeeded < 200 {
		t.Errorf("only %d changes succeeded", succeeded)
	}
}

func fired(events <-chan meta.Event) bool {
	select {
	case <-events:
		return true
	default:
		return false
	}
}
