package postgres

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"gregor/compat/harness"
)

// unpack extracts the server, psql and the libraries that this machine lacks into the folder "root". It leaves out LLVM
// and Z3, which are large and serve only the JIT compiler.
const unpack = `
download() {
	major=$(apt-cache depends postgresql | sed -n 's/.*Depends: postgresql-\([0-9][0-9]*\)$/\1/p')
	libraries=$(apt-get install --simulate --no-install-recommends postgresql |
		awk '$1 == "Inst" && $2 ~ /^lib/ && $2 !~ /^lib(llvm|z3)|-perl$/ { print $2 }')
	apt-get download -q "postgresql-$major" "postgresql-client-$major" $libraries
}
download || { apt-get update -q; download; }
for package in ./*.deb; do dpkg-deb --extract "$package" root; done
`

// Ensure returns the folder with PostgreSQL's programs: the installed one, or else one in the cache.
func Ensure(ctx context.Context) (string, error) {
	root, err := ensureRoot(ctx)
	if err != nil {
		return "", err
	}
	return binDir(root), nil
}

// ensureRoot returns "/" if PostgreSQL is installed, and otherwise the folder into which it was unpacked.
func ensureRoot(ctx context.Context) (string, error) {
	if binDir("/") != "" {
		return "/", nil
	}
	var root string
	err := harness.Once("postgresql", func(cache string) error {
		if root = filepath.Join(cache, "postgresql"); binDir(root) != "" {
			return nil
		}
		dir, err := os.MkdirTemp(cache, "postgresql-")
		if err != nil {
			return err
		}
		defer os.RemoveAll(dir)
		cmd := exec.CommandContext(ctx, "sh", "-euc", unpack)
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "LC_ALL=C") // the script reads apt's output
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("cannot unpack Debian's package postgresql; install it yourself: %w\n%s", err, out)
		}
		return os.Rename(filepath.Join(dir, "root"), root)
	})
	return root, err
}

// binDir returns the folder with the server's programs below root, or "" if there is none.
func binDir(root string) string {
	found, _ := filepath.Glob(filepath.Join(root, "usr/lib/postgresql/*/bin/initdb"))
	if len(found) == 0 {
		return ""
	}
	return filepath.Dir(found[len(found)-1])
}
