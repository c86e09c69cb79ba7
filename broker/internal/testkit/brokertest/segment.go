package brokertest

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// RemoveSegment takes a segment out of the directory of a partition whose broker is stopped.
func RemoveSegment(t testing.TB, dir string, base int64) (putBack func()) {
	t.Helper()
	path, kept := filepath.Join(dir, fmt.Sprintf("%020d.log", base)), filepath.Join(t.TempDir(), "kept")
	Must(t, os.Rename(path, kept))
	return func() { Must(t, os.Rename(kept, path)) }
}
