package store

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"gregor/broker/internal/quorum/rpc"
	"gregor/broker/internal/quorum/state"
	"gregor/internal/meta"
)

func identity(generation int64) Identity {
	directory := fmt.Sprint("directory", generation)
	return Identity{
		Quorum: rpc.Quorum{Cluster: "cluster", Generation: generation, Founder: directory},
		Self:   rpc.Member{Node: 1, Directory: directory},
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func open(t *testing.T, dir string) *Store {
	t.Helper()
	s, err := Open(dir)
	check(t, err)
	t.Cleanup(func() { check(t, s.Close()) })
	return s
}

func offline(t *testing.T, dir string) *Contents {
	t.Helper()
	c, err := ReadOffline(dir)
	check(t, err)
	return c
}

func servers() raft.Configuration {
	return raft.Configuration{Servers: []raft.Server{
		{Suffrage: raft.Nonvoter, ID: "2/other", Address: "b:9092"},
		{Suffrage: raft.Voter, ID: "1/directory1", Address: "a:9092"},
	}}
}

// founded returns a directory whose snapshot has /seed. Its log creates /logged, and ends at term 2 and index 5.
func founded(t *testing.T) string {
	t.Helper()
	dir, m := t.TempDir(), state.New()
	check(t, m.Edit(meta.CreateOp("/seed", []byte("in the snapshot"), meta.Persistent)))
	check(t, CreateFounder(dir, identity(1), "a:9092", m))
	s := open(t, dir)
	multi, err := state.Multi(3, 1, 1, []meta.Op{meta.CreateOp("/logged", []byte("in the log"), meta.Persistent)})
	check(t, err)
	check(t, s.Stable.SetUint64([]byte(termKey), 2))
	check(t, s.Log.StoreLogs([]*raft.Log{
		{Index: 2, Term: 2, Type: raft.LogNoop},
		{Index: 3, Term: 2, Data: state.BeginSession(identity(1).Self, 7)},
		{Index: 4, Term: 2, Data: multi},
		{Index: 5, Term: 2, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(servers())},
	}))
	check(t, s.Close())
	return dir
}

// checkFounded compares contents with what founded wrote.
func checkFounded(t *testing.T, c *Contents) {
	t.Helper()
	names, err := c.Machine.Children(t.Context(), "/")
	data, _, _ := c.Machine.Get(t.Context(), "/logged")
	if err != nil || !slices.Equal(names, []string{"logged", "seed"}) || string(data) != "in the log" {
		t.Errorf("the tree has %q and %q, %v", names, data, err)
	}
	want := []rpc.Server{
		{Member: identity(1).Self, Address: "a:9092", Voter: true},
		{Member: rpc.Member{Node: 2, Directory: "other"}, Address: "b:9092"},
	}
	if c.Identity != identity(1) || c.LastTerm != 2 || c.LastIndex != 5 || c.Machine.Applied() != 5 ||
		!slices.Equal(c.Servers, want) {
		t.Errorf("got %+v", c)
	}
}

func writeSnapshot(t *testing.T, snapshots raft.SnapshotStore, index, term uint64) {
	t.Helper()
	_, transport := raft.NewInmemTransport("")
	sink, err := snapshots.Create(1, index, term, servers(), 1, transport)
	check(t, err)
	snapshot, err := state.New().Snapshot()
	check(t, err)
	_, err = snapshot.WriteTo(sink)
	check(t, errors.Join(err, sink.Close(), sink.Close()))
}

func list(t *testing.T, dir string) string {
	t.Helper()
	entries, err := os.ReadDir(dir)
	check(t, err)
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return strings.Join(names, " ")
}

func TestFounder(t *testing.T) {
	dir := founded(t)
	checkFounded(t, offline(t, dir))
	if err := CreateJoiner(dir, identity(2)); !errors.Is(err, os.ErrExist) {
		t.Errorf("creating it again: %v", err)
	}
	if info, err := os.Stat(filepath.Join(dir, DirName, databaseFile)); err != nil || info.Size() < reserved {
		t.Errorf("no space is reserved: %v, %v", info, err)
	}
}

func TestJoiner(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new")
	if _, err := Open(dir); !errors.Is(err, ErrNotFound) {
		t.Errorf("before it is created: %v", err)
	}
	check(t, os.MkdirAll(filepath.Join(dir, scratchName, "left by a crash"), 0o700))
	check(t, CreateJoiner(dir, identity(1)))
	s := open(t, dir)
	if has, err := raft.HasExistingState(s.Log, s.Stable, s.Snapshots); has || err != nil || s.Identity != identity(1) {
		t.Errorf("has state: %t, %v; identity %+v", has, err, s.Identity)
	}
}

func TestFind(t *testing.T) {
	empty, one, two := t.TempDir(), founded(t), founded(t)
	if dir, err := Find(empty, filepath.Join(empty, "absent")); dir != "" || err != nil {
		t.Errorf("none: %q, %v", dir, err)
	}
	if dir, err := Find(empty, one); dir != one || err != nil {
		t.Errorf("one: %q, %v", dir, err)
	}
	if dir, err := Find(filepath.Join(one, DirName, identityFile), one); dir != one || err != nil {
		t.Errorf("beside a directory that cannot be read: %q, %v", dir, err)
	}
	if _, err := Find(one, two); err == nil || !strings.Contains(err.Error(), "in both") {
		t.Errorf("two: %v", err)
	}
}

func TestOpenDirectoryIsLeftAlone(t *testing.T) {
	dir := founded(t)
	open(t, dir)
	_, errOpen := Open(dir)
	_, errRead := ReadOffline(dir)
	_, errAside := SetAside(dir)
	_, errRecover := Recover(dir, identity(2), "a:9092", state.New())
	for i, err := range []error{errOpen, errRead, errAside, errRecover, Remove(dir), Freeze(dir, "zk")} {
		if !errors.Is(err, ErrInUse) {
			t.Errorf("call %d: %v", i, err)
		}
	}
	if id, err := ReadIdentity(dir); id != identity(1) || err != nil {
		t.Errorf("identity %+v, %v", id, err)
	}
}

func TestFreeze(t *testing.T) {
	dir := founded(t)
	check(t, errors.Join(Freeze(dir, "zk:2181"), Freeze(dir, "zk:2181")))
	_, errOpen := Open(dir)
	_, errRecover := Recover(dir, identity(2), "a:9092", state.New())
	for _, err := range []error{errOpen, errRecover} {
		if !errors.Is(err, ErrFrozen) || !strings.Contains(err.Error(), "zk:2181") {
			t.Errorf("got %v", err)
		}
	}
	if c := offline(t, dir); c.MovedTo != "zk:2181" {
		t.Errorf("moved to %q", c.MovedTo)
	}
	check(t, errors.Join(Thaw(dir), Thaw(dir)))
	open(t, dir)
}

func TestSetAsideAndRemove(t *testing.T) {
	dir := founded(t)
	for generation := range int64(2) {
		_, err := SetAside(dir)
		check(t, errors.Join(err, CreateJoiner(dir, identity(2+generation))))
	}
	if got := list(t, dir); got != "gregor-quorum gregor-quorum.old1 gregor-quorum.old2" {
		t.Errorf("the directory has %s", got)
	}
	// Topics may have such names.
	for _, partition := range []string{"gregor-quorum-0", "gregor-quorum.old-1", "gregor-quorum.old1-0"} {
		check(t, os.Mkdir(filepath.Join(dir, partition), 0o700))
	}
	check(t, errors.Join(Remove(dir), Remove(dir)))
	if got := list(t, dir); got != "gregor-quorum-0 gregor-quorum.old-1 gregor-quorum.old1-0" {
		t.Errorf("after Remove, the directory has %s", got)
	}
}

func TestRecoverIsAtomic(t *testing.T) {
	const old = asidePrefix + "1"
	// Each case undoes the renames that a crash would have prevented.
	for name, test := range map[string]struct {
		undo [][2]string
		want int64
	}{
		"finished":      {nil, 2},
		"old set aside": {[][2]string{{DirName, nextName}}, 2},
		"new complete":  {[][2]string{{DirName, nextName}, {old, DirName}}, 2},
		"new not named": {[][2]string{{DirName, scratchName}, {old, DirName}}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			dir := founded(t)
			aside, err := Recover(dir, identity(2), "a:9092", offline(t, dir).Machine)
			check(t, err)
			for _, names := range test.undo {
				check(t, os.Rename(filepath.Join(dir, names[0]), filepath.Join(dir, names[1])))
			}
			c := offline(t, dir)
			if _, _, err := c.Machine.Get(t.Context(), "/logged"); err != nil || c.Identity != identity(test.want) {
				t.Errorf("offline: %+v, %v", c.Identity, err)
			}
			if s := open(t, dir); s.Identity != identity(test.want) || s.LastIndex != 5 {
				t.Errorf("open: %+v", s)
			}
			if id, err := readIdentity(aside); test.want == 2 && (err != nil || id != identity(1)) {
				t.Errorf("set aside: %+v, %v", id, err)
			}
		})
	}
}

func TestSnapshotDiscardsOnlyAStaleLog(t *testing.T) {
	for name, test := range map[string]struct{ index, term, wantLast uint64 }{
		"in the log":    {4, 2, 5},
		"another entry": {4, 3, 0},
		"after the log": {9, 3, 0},
	} {
		for _, crash := range []bool{false, true} {
			t.Run(fmt.Sprint(name, "/crash=", crash), func(t *testing.T) {
				dir := founded(t)
				s := open(t, dir)
				if crash {
					writeSnapshot(t, s.Snapshots.(*snapshotStore).FileSnapshotStore, test.index, test.term)
					check(t, s.Close())
					s = open(t, dir)
				} else {
					writeSnapshot(t, s.Snapshots, test.index, test.term)
				}
				if last, err := s.Log.LastIndex(); last != test.wantLast || err != nil {
					t.Errorf("the log ends at %d, want %d: %v", last, test.wantLast, err)
				}
				check(t, s.Close())
				if c := offline(t, dir); c.LastIndex != max(test.index, test.wantLast) || c.LastTerm != test.term {
					t.Errorf("got %+v", c)
				}
			})
		}
	}
}
