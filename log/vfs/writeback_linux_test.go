package vfs

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestParseDirty(t *testing.T) {
	const whole = "MemTotal: 9 kB\nDirty:      12 kB\nWritebackTmp: 5 kB\nWriteback:    3 kB\n"
	if n, err := parseDirty([]byte(whole)); n != 15<<10 || err != nil {
		t.Errorf("got %d, %v; want 15 KiB", n, err)
	}
	for _, partial := range []string{"", "MemTotal: 9 kB\nDirty: 12 kB\n", whole[:len(whole)-4]} {
		if n, err := parseDirty([]byte(partial)); !errors.Is(err, ErrUnsupported) {
			t.Errorf("%q: got %d, %v", partial, n, err)
		}
	}
}

func TestMeminfoOfAContainerIsNotTrusted(t *testing.T) {
	name := filepath.Join(t.TempDir(), "meminfo")
	if err := os.WriteFile(name, []byte("\nDirty: 0 kB\nWriteback: 0 kB\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := openFromKernel(name); !errors.Is(err, ErrUnsupported) {
		t.Errorf("got %v", err)
	}
}

func TestWriteback(t *testing.T) {
	f, err := OS().Create(filepath.Join(t.TempDir(), "f"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteAt(make([]byte, 10_000), 0); err != nil {
		t.Fatal(err)
	}
	w := f.(Writeback)
	for _, err := range []error{w.StartWriteback(0, 0), w.AwaitWriteback(4096, 1<<20)} {
		if err != nil && !errors.Is(err, ErrUnsupported) {
			t.Error(err)
		}
	}
}
