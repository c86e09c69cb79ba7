package store

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"

	"gregor/broker/internal/quorum/state"
	"gregor/internal/meta"
)

// file returns the one file in the quorum directory that matches a pattern.
func file(t *testing.T, dir, pattern string) string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, DirName, pattern))
	if err != nil || len(names) != 1 {
		t.Fatalf("%s matches %q: %v", pattern, names, err)
	}
	return names[0]
}

func rewrite(t *testing.T, name string, change func([]byte) []byte) {
	t.Helper()
	b, err := os.ReadFile(name)
	check(t, err)
	check(t, os.WriteFile(name, change(b), 0o600))
}

func replace(old, new string) func([]byte) []byte {
	return func(b []byte) []byte { return bytes.ReplaceAll(b, []byte(old), []byte(new)) }
}

func checkRefused(t *testing.T, dir string) {
	t.Helper()
	_, errRead := ReadOffline(dir)
	s, errOpen := Open(dir)
	if errOpen == nil {
		check(t, s.Close())
	}
	for _, err := range []error{errRead, errOpen} {
		if !errors.Is(err, meta.ErrDamaged) || !strings.Contains(err.Error(), dir) ||
			!strings.Contains(err.Error(), "move that directory") {
			t.Errorf("got %v", err)
		}
	}
	if _, err := SetAside(dir); err != nil {
		t.Errorf("it cannot be set aside: %v", err)
	}
}

func TestMissingOrTruncatedFile(t *testing.T) {
	for _, pattern := range []string{identityFile, databaseFile, "snapshots/*/meta.json", "snapshots/*/state.bin"} {
		for name, change := range map[string]func([]byte) []byte{
			"removed":   nil,
			"emptied":   func([]byte) []byte { return nil },
			"zeroed":    func(b []byte) []byte { return make([]byte, len(b)) },
			"truncated": func(b []byte) []byte { return b[:min(len(b)/2, 3*os.Getpagesize())] },
		} {
			t.Run(filepath.Base(pattern)+"/"+name, func(t *testing.T) {
				t.Parallel()
				dir := founded(t)
				if change == nil {
					check(t, os.Remove(file(t, dir, pattern)))
				} else {
					rewrite(t, file(t, dir, pattern), change)
				}
				checkRefused(t, dir)
			})
		}
	}
}

func TestDamage(t *testing.T) {
	deleteEntries := func(from, to uint64) func(*testing.T, string) {
		return func(t *testing.T, dir string) {
			s := open(t, dir)
			check(t, errors.Join(s.Log.DeleteRange(from, to), s.Close()))
		}
	}
	change := func(pattern, old, new string) func(*testing.T, string) {
		return func(t *testing.T, dir string) { rewrite(t, file(t, dir, pattern), replace(old, new)) }
	}
	for name, damage := range map[string]func(*testing.T, string){
		"entry":          change(databaseFile, "in the log", "in the bog"),
		"snapshot":       change("snapshots/*/state.bin", "in the snapshot", "in the slapshot"),
		"snapshot index": change("snapshots/*/meta.json", `"Index":1`, `"Index":3`),
		"identity":       change(identityFile, `"node_id":1`, `"node_id":3`),
		"gap":            deleteEntries(3, 3),
		"head":           deleteEntries(2, 2),
		"only a snapshot, and that is gone": func(t *testing.T, dir string) {
			deleteEntries(2, 5)(t, dir)
			check(t, os.RemoveAll(file(t, dir, snapshotsDir)))
		},
		"log of another member": func(t *testing.T, dir string) {
			other := t.TempDir()
			check(t, CreateJoiner(other, identity(2)))
			check(t, os.Rename(file(t, other, databaseFile), file(t, dir, databaseFile)))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := founded(t)
			damage(t, dir)
			checkRefused(t, dir)
		})
	}
}

func TestOverwrittenPage(t *testing.T) {
	size := os.Getpagesize()
	for page := range 8 {
		for _, fill := range []byte{0, 0xff} {
			dir := founded(t)
			rewrite(t, file(t, dir, databaseFile), func(b []byte) []byte {
				copy(b[page*size:], bytes.Repeat([]byte{fill}, size))
				return b
			})
			s, err := Open(dir)
			if err == nil { // the page was free
				check(t, s.Close())
				checkFounded(t, offline(t, dir))
			} else if !errors.Is(err, meta.ErrDamaged) {
				t.Errorf("page %d: %v", page, err)
			}
		}
	}
}

func TestLaterFormat(t *testing.T) {
	byEntry, byIdentity := founded(t), founded(t)
	s := open(t, byEntry)
	check(t, errors.Join(s.Log.StoreLog(&raft.Log{Index: 6, Term: 2, Data: []byte{9}}), s.Close()))
	for _, name := range []string{identityFile, databaseFile} {
		rewrite(t, file(t, byIdentity, name), replace(`"format":1`, `"format":2`))
	}
	for _, dir := range []string{byEntry, byIdentity} {
		if _, err := Open(dir); !errors.Is(err, state.ErrNewerFormat) || strings.Contains(err.Error(), "move that") {
			t.Errorf("got %v", err)
		}
	}
}

func TestDamageWhileOpen(t *testing.T) {
	s := open(t, founded(t))
	var stored raft.Log
	check(t, s.db.bolt.GetLog(4, &stored))
	stored.Data = replace("in the log", "in the bog")(stored.Data)
	check(t, s.db.bolt.StoreLogs([]*raft.Log{&stored})) // below the checksum

	returned := make(chan error, 1)
	go func() {
		defer close(returned)
		returned <- s.Log.GetLog(4, new(raft.Log))
	}()
	if err, ok := <-returned; ok {
		t.Fatalf("GetLog returned %v to raft", err)
	}
	<-s.Failed()
	if err := s.Stable.SetUint64([]byte(termKey), 3); err != nil {
		t.Errorf("raft would panic: %v", err)
	}
	if err := s.Stable.SetUint64([]byte("LastVoteTerm"), 3); !errors.Is(err, meta.ErrDamaged) || err != s.Err() {
		t.Errorf("a vote after the failure: %v", err)
	}
}

func TestOnlyAFullDiskIsNotFinal(t *testing.T) {
	for _, test := range []struct {
		err   error
		final bool
	}{
		{&fs.PathError{Op: "write", Err: syscall.ENOSPC}, false},
		{&fs.PathError{Op: "write", Err: syscall.EDQUOT}, false},
		{&fs.PathError{Op: "write", Err: syscall.EIO}, true},
		{&fs.PathError{Op: "sync", Err: syscall.ENOSPC}, true},
		{syscall.ENOSPC, true}, // from fdatasync
	} {
		s := open(t, founded(t))
		s.db.pendingTerm = 9 // as if the disk had been full before
		if err := s.db.change(func() error { return test.err }); !errors.Is(err, test.err) {
			t.Errorf("got %v, want %v", err, test.err)
		}
		if err := s.Log.StoreLog(&raft.Log{Index: 6, Term: 9}); errors.Is(err, meta.ErrFailed) != test.final {
			t.Errorf("the write after %v returned %v", test.err, err)
		}
		if term, err := s.Stable.GetUint64([]byte(termKey)); term != 9 || err != nil {
			t.Errorf("the pending term was not stored first: %d, %v", term, err)
		}
	}
}
