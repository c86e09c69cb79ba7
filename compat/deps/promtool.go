package deps

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"gregor/compat/harness"
)

// unpackPromtool takes the program out of its Debian package. Up to Debian 12 that is the package prometheus, and
// installing it would start a server.
const unpackPromtool = `
download() { apt-get download -q promtool || apt-get download -q prometheus; }
download || { apt-get update -q; download; }
dpkg-deb --fsys-tarfile ./*.deb | tar -x ./usr/bin/promtool
`

// Promtool returns the path of Prometheus's promtool: from PATH, or Debian's build, unpacked into the cache.
func Promtool(ctx context.Context) (string, error) {
	if path, err := exec.LookPath("promtool"); err == nil {
		return path, nil
	}
	var path string
	err := harness.Once("promtool", func(cache string) error {
		path = filepath.Join(cache, "promtool")
		if _, err := os.Stat(path); err == nil {
			return nil
		}
		dir, err := os.MkdirTemp(cache, "promtool-")
		if err != nil {
			return err
		}
		defer os.RemoveAll(dir)
		cmd := exec.CommandContext(ctx, "sh", "-euc", unpackPromtool)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("cannot get promtool from Debian's package; install it in PATH yourself: %w\n%s", err, out)
		}
		return os.Rename(filepath.Join(dir, "usr", "bin", "promtool"), path)
	})
	return path, err
}
