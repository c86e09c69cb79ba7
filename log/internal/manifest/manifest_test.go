package manifest

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/log/vfs"
)

const stored = `gregor manifest 1
t 3 01000000000000000000000000000000 5 4 2 -1 a b
/1 b4f191a4
t 3 01000000000000000000000000000000 5 5 2 -1 =
/2 5d17e964
`

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, dir string) *Manifest {
	t.Helper()
	m, err := Read(vfs.OS(), dir)
	must(t, err)
	return m
}

func TestStoredBytesAndTheirDamage(t *testing.T) {
	dir, key := t.TempDir(), Key{"t", 3}
	m, path := read(t, dir), filepath.Join(dir, FileName)
	e := Entry{TopicID: [16]byte{1}, Offsets: [4]int64{5, 3, 2, NoOffset}, Contents: "a b"}
	for range 2 {
		e.Offsets[1]++
		m.Set(key, e)
		must(t, m.Commit(true))
	}
	if got, err := os.ReadFile(path); string(got) != stored {
		t.Fatalf("the file is %q (%v)", got, err)
	}
	must(t, os.WriteFile(path, []byte(stored+"t 3 torn"), 0o644))
	if got := read(t, dir).Get(key); got != e {
		t.Errorf("got %v, want %v", got, e)
	}
	for i := range stored {
		changed := []byte(stored)
		changed[i] ^= 1
		for _, damaged := range [][]byte{changed, changed[:i]} {
			must(t, os.WriteFile(path, damaged, 0o644))
			if m := read(t, dir); !errors.Is(m.Doubt(), ErrDamaged) || m.Get(key) != noEntry() {
				t.Fatalf("%q gives %v (%v)", damaged, m.Get(key), m.Doubt())
			}
		}
	}
}

func TestFileStaysSmall(t *testing.T) {
	dir := t.TempDir()
	m := read(t, dir)
	for i := range 50 {
		m.Set(Key{"t", 0}, Entry{Contents: strings.Repeat("x", 10_000+i)})
		must(t, m.Commit(false))
	}
	if got := len(read(t, dir).Get(Key{"t", 0}).Contents); got != 10_049 || m.size > 2*minGrowth {
		t.Errorf("the entry has %d bytes and the file %d", got, m.size)
	}
}
