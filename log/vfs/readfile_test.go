package vfs_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"gregor/log/vfs"
)

func TestReadFileOfAnySize(t *testing.T) {
	name := filepath.Join(t.TempDir(), "file")
	for _, size := range []int{0, 1, 1023, 1024, 1025, 100_000} {
		want := bytes.Repeat([]byte{'x'}, size)
		if err := os.WriteFile(name, want, 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := vfs.ReadFile(vfs.OS(), name, int64(size)); err != nil || !bytes.Equal(got, want) {
			t.Errorf("read %d of %d bytes: %v", len(got), size, err)
		}
		if _, err := vfs.ReadFile(vfs.OS(), name, int64(size-1)); err == nil {
			t.Errorf("%d bytes pass a lower limit", size)
		}
	}
}
