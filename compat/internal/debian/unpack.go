package debian

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"gregor/compat/harness"
)

const script = `
download() { %s
}
download || { apt-get update -q; download; }
for package in ./*.deb; do dpkg-deb --extract "$package" root; done
`

// Unpack returns the folder of that name in the cache. If there is none, it runs the shell commands in download, and
// fills the folder from the packages that these leave in their working directory.
func Unpack(ctx context.Context, name, download string) (root string, err error) {
	err = harness.Once(name, func(cache string) error {
		root = filepath.Join(cache, name)
		if _, err := os.Stat(root); err == nil {
			return nil
		}
		dir, err := os.MkdirTemp(cache, name+"-")
		if err != nil {
			return err
		}
		defer os.RemoveAll(dir)
		cmd := exec.CommandContext(ctx, "sh", "-euc", fmt.Sprintf(script, download))
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "LC_ALL=C") // the commands may read apt's output
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("cannot unpack Debian's packages of %s: %w\n%s", name, err, out)
		}
		return os.Rename(filepath.Join(dir, "root"), root)
	})
	return root, err
}
