package clitest

import (
	"net"
	"os"
	"path/filepath"
	"testing"
)

// WriteFile writes a temporary file and returns its path.
func WriteFile(t testing.TB, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	Check(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

// Listen opens a free port on which nothing responds. Once closed, it gives the address of a broker that is down.
func Listen(t testing.TB) net.Listener {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	Check(t, err)
	t.Cleanup(func() { listener.Close() })
	return listener
}
