package vfs

import (
	"errors"
	"path/filepath"
	"testing"
)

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
