package state

import (
	"bytes"
	"errors"
	"fmt"
	"math/bits"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unsafe"

	"gregor/broker/internal/quorum/rpc"
	"gregor/internal/meta"
)

func multi(t testing.TB, session, seq, floor uint64, ops ...meta.Op) []byte {
	t.Helper()
	entry, err := Multi(session, seq, floor, ops)
	if err != nil {
		t.Fatal(err)
	}
	return entry
}

func children(t *testing.T, m *Machine, path string) string {
	t.Helper()
	names, err := m.Children(t.Context(), path)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Join(names, " ")
}

func TestSessionEndsWithItsNodes(t *testing.T) {
	for name, end := range map[string]func(id uint64) []byte{
		"ended":     EndSession,
		"restarted": func(uint64) []byte { return BeginSession(rpc.Member{Node: 1, Directory: "d"}, 99) },
		"replaced":  func(uint64) []byte { return BeginSession(rpc.Member{Node: 1, Directory: "new"}, 0) },
	} {
		t.Run(name, func(t *testing.T) {
			m := New()
			one, two := begin(m, 1), begin(m, 2)
			must(t, one, meta.CreateOp("/mine", nil, meta.Ephemeral), meta.CreateOp("/taken", nil, meta.Ephemeral),
				meta.CreateOp("/stays", nil, meta.Persistent))
			must(t, two, meta.DeleteOp("/taken", 0), meta.CreateOp("/taken", nil, meta.Ephemeral), meta.SetOp("/mine", nil, 0))
			for path, want := range map[string]uint64{"/mine": one.id, "/taken": two.id, "/stays": 0} {
				if got, err := m.Owner(t.Context(), path); got != want || err != nil {
					t.Errorf("%s belongs to %d, want %d: %v", path, got, want, err)
				}
			}
			events, _ := m.Watch(t.Context(), "/")
			apply(m, end(one.id))
			if got := children(t, m, "/"); got != "stays taken" || !fired(events) {
				t.Errorf("the root has %q, or its watch did not fire", got)
			}
			if err := one.Multi(t.Context(), meta.DeleteOp("/stays", 0)); !errors.Is(err, ErrNoSession) {
				t.Errorf("a change of the old session: %v", err)
			}
			before := m.Sessions()
			if apply(m, EndSession(one.id)); !slices.Equal(m.Sessions(), before) {
				t.Errorf("ending it again changed %v to %v", before, m.Sessions())
			}
		})
	}
}

func TestRepeatedBeginKeepsTheSession(t *testing.T) {
	m, entry := New(), BeginSession(rpc.Member{Node: 0, Directory: "d"}, 5)
	first, second := apply(m, entry), apply(m, entry)
	if s, ok := m.SessionOf(0); !ok || s.ID != 1 || first != second || m.Applied() != 2 {
		t.Errorf("results %v and %v, session %v", first, second, s)
	}
}

func TestMultiIsAppliedAtMostOnce(t *testing.T) {
	m := New()
	id := begin(m, 1).id
	sequential, failing := multi(t, id, 2, 1, meta.SequentialOp("/n", nil)), multi(t, id, 3, 1, meta.DeleteOp("/late", 0))
	if _, known := m.Outcome(id, 2); known {
		t.Error("the outcome is known before the entry")
	}
	apply(m, sequential)
	want := apply(m, failing).Err
	apply(m, multi(t, id, 1, 1, meta.CreateOp("/late", nil, meta.Persistent))) // overtaken, but still awaited

	m = restore(t, encode(t, m))
	if r, known := m.Outcome(id, 3); !known || !errors.Is(r.Err, meta.ErrNoNode) || r.Err.Error() != want.Error() {
		t.Errorf("the outcome is %v, want %v", r, want)
	}
	if a, b := apply(m, sequential), apply(m, failing); a.Err != nil || !errors.Is(b.Err, meta.ErrNoNode) {
		t.Errorf("repetitions returned %v and %v", a, b)
	}
	apply(m, multi(t, id, 5, 5))
	for _, entry := range [][]byte{sequential, multi(t, id, 4, 1, meta.DeleteOp("/late", 0))} {
		if r := apply(m, entry); !errors.Is(r.Err, ErrAbandoned) {
			t.Errorf("below the floor: %v", r)
		}
	}
	if got := children(t, m, "/"); got != "late n0000000000" || len(m.sessions[1].results) != 1 {
		t.Errorf("the root has %q; results %v", got, m.sessions[1].results)
	}
}

func TestUnreadableEntryStopsTheMachine(t *testing.T) {
	for want, entry := range map[error][]byte{ErrNewerFormat: {entryFormat + 1}, meta.ErrDamaged: {entryFormat, kindMulti}} {
		m := New()
		snapshot, changed := encode(t, m), m.Changed()
		first, later := m.Apply(1, entry), m.Apply(2, EndSession(1))
		<-changed
		m.Advance(3)
		_, errSnapshot := m.Snapshot()
		for i, err := range []error{Check(entry), first.Err, later.Err, m.Err(), errSnapshot, m.Restore(bytes.NewReader(snapshot))} {
			if !errors.Is(err, want) || m.Applied() != 0 {
				t.Errorf("call %d: %v, want %v; applied %d", i, err, want, m.Applied())
			}
		}
	}
}

// randomLog returns entries of three nodes, with sessions that end and entries that arrive twice.
func randomLog(t testing.TB, seed uint64, size int) (log [][]byte) {
	r := rand.New(rand.NewPCG(seed, 0))
	var sessions [3]uint64
	for index := uint64(1); index <= uint64(size); index++ {
		n := r.IntN(len(sessions))
		switch dice := r.IntN(40); {
		case sessions[n] == 0 || dice == 0:
			log, sessions[n] = append(log, BeginSession(rpc.Member{Node: int32(n), Directory: "d"}, index)), index
		case dice == 1:
			log, sessions[n] = append(log, EndSession(sessions[n])), 0
		case dice < 6:
			log = append(log, log[len(log)-1-r.IntN(min(len(log), 20))])
		default:
			log = append(log, multi(t, sessions[n], index, index-min(index, 10), randomOps(r)...))
		}
	}
	return log
}

func TestMachinesAgreeWhateverTheirSnapshots(t *testing.T) {
	for seed := range uint64(5) {
		steady, restored := New(), New()
		var kept *Snapshot
		var keptBytes []byte
		for i, entry := range randomLog(t, seed, 1000) {
			if a, b := apply(steady, entry), apply(restored, entry); fmt.Sprint(a) != fmt.Sprint(b) {
				t.Fatalf("seed %d, entry %d: %v and %v", seed, i, a, b)
			}
			if i%7 == 0 {
				restored = restore(t, encode(t, restored))
			}
			if i == 500 {
				kept, _ = steady.Snapshot()
				keptBytes = encode(t, steady)
			}
		}
		if !bytes.Equal(encode(t, steady), encode(t, restored)) {
			t.Errorf("seed %d: the snapshots differ", seed)
		}
		var late bytes.Buffer
		if _, err := kept.WriteTo(&late); err != nil || !bytes.Equal(late.Bytes(), keptBytes) {
			t.Errorf("seed %d: later entries changed a snapshot: %v", seed, err)
		}
	}
}

func sample(t testing.TB) *Machine {
	m := New()
	for _, entry := range randomLog(t, 1, 80) {
		apply(m, entry)
	}
	return m
}

func TestRestoreRejectsDamage(t *testing.T) {
	good, m := encode(t, sample(t)), New()
	events, _ := m.Watch(t.Context(), "/anything")
	for i := range good {
		flipped := bytes.Clone(good)
		flipped[i] ^= 1 << (i % 8)
		for _, bad := range [][]byte{flipped, good[:i], append(bytes.Clone(good), 0)} {
			if err := m.Restore(bytes.NewReader(bad)); !errors.Is(err, meta.ErrDamaged) && !errors.Is(err, ErrNewerFormat) {
				t.Fatalf("byte %d: %v", i, err)
			}
		}
	}
	if m.Applied() != 0 || fired(events) {
		t.Error("a rejected snapshot had an effect")
	}
	if err := m.Restore(bytes.NewReader(good)); err != nil || !fired(events) {
		t.Errorf("the watch did not fire: %v", err)
	}
}

func TestFromTree(t *testing.T) {
	local := openLocal(t, filepath.Join(t.TempDir(), meta.FileName))
	must(t, local, meta.CreateOp("/a", nil, meta.Persistent), meta.SetOp("/a", make([]byte, 2*MaxEntry), 0),
		meta.SequentialOp("/a/n", nil), meta.SequentialOp("/a/n", []byte("second")))
	m, err := FromTree(t.Context(), local)
	if err != nil {
		t.Fatal(err)
	}
	m = restore(t, encode(t, m))
	must(t, local, meta.SequentialOp("/a/n", nil))
	if err := m.Edit(meta.SequentialOp("/a/n", nil)); err != nil || dump(t, m.ReadOnly(), "/") != dump(t, local, "/") {
		t.Errorf("the copy differs: %s, %v", children(t, m, "/a"), err)
	}
	if err := m.Edit(meta.CreateOp("/e", nil, meta.Ephemeral)); !errors.Is(err, ErrNoSession) {
		t.Errorf("an ephemeral node without a session: %v", err)
	}
	if err := m.ReadOnly().Multi(t.Context()); !errors.Is(err, ErrReadOnly) {
		t.Errorf("a change through the read-only tree: %v", err)
	}
}

// checkBalance returns the height of siblings. The cost of every operation depends on it.
func checkBalance(t *testing.T, n *node) int8 {
	if n == nil {
		return 0
	}
	left, right := checkBalance(t, n.left), checkBalance(t, n.right)
	if n.height != 1+max(left, right) || left-right > 1 || right-left > 1 {
		t.Fatalf("%s has height %d, its subtrees %d and %d", n.name, n.height, left, right)
	}
	return n.height
}

func TestSiblingsStayBalanced(t *testing.T) {
	r, m, want := rand.New(rand.NewPCG(5, 6)), New(), map[int]bool{}
	for i := range 20_000 {
		n := i // first in order, then at random
		if i >= 2000 {
			n = r.IntN(4000)
		}
		op := meta.CreateOp(fmt.Sprintf("/%05d", n), nil, meta.Persistent)
		if want[n] = !want[n]; !want[n] {
			op = meta.DeleteOp(op.Path(), 0)
		}
		if err := m.Edit(op); err != nil {
			t.Fatal(err)
		}
		if i%1000 == 0 {
			checkBalance(t, m.root.children)
			m = restore(t, encode(t, m))
			checkBalance(t, m.root.children)
		}
	}
	if size := unsafe.Sizeof(node{}); bits.UintSize == 64 && size > 80 {
		t.Errorf("a node takes %d bytes", size)
	}
}
