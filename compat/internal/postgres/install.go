package postgres

import (
	"context"
	"path/filepath"

	"gregor/compat/internal/debian"
)

// download gets the server, psql and the libraries that this machine lacks. It leaves out LLVM and Z3, which are large
// and serve only the JIT compiler.
const download = `
major=$(apt-cache depends postgresql | sed -n 's/.*Depends: postgresql-\([0-9][0-9]*\)$/\1/p')
libraries=$(apt-get install --simulate --no-install-recommends postgresql |
	awk '$1 == "Inst" && $2 ~ /^lib/ && $2 !~ /^lib(llvm|z3)|-perl$/ { print $2 }')
apt-get download -q "postgresql-$major" "postgresql-client-$major" $libraries`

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
	return debian.Unpack(ctx, "postgresql", download)
}

// binDir returns the folder with the server's programs below root, or "" if there is none.
func binDir(root string) string {
	found, _ := filepath.Glob(filepath.Join(root, "usr/lib/postgresql/*/bin/initdb"))
	if len(found) == 0 {
		return ""
	}
	return filepath.Dir(found[len(found)-1])
}
