package deps

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"gregor/compat/harness"
)

// unpackKerberos extracts Debian's packages into the folder "root", because installing them would start servers and
// write /etc/krb5.conf. MIT's libraries come along even if they are installed, since their versions must all agree.
const unpackKerberos = `
programs="krb5-kdc krb5-admin-server krb5-user libsasl2-modules-gssapi-mit libverto-libev1"
download() {
	libraries=$(apt-cache depends --important $programs |
		awk '$2 ~ /^lib(krb5|k5|kadm5|kdb5|gss|verto1|ev4|ss2|com-err|keyutils)/ { print $2 }' | sort -u)
	apt-get download -q $programs $libraries
}
download || { apt-get update -q; download; }
for package in ./*.deb; do dpkg-deb --extract "$package" root; done
`

// Kerberos returns the folder in the cache into which MIT's KDC, its tools and the GSSAPI plugin for kcat are unpacked.
func Kerberos(ctx context.Context) (string, error) {
	var root string
	err := harness.Once("kerberos", func(cache string) error {
		root = filepath.Join(cache, "mit-kerberos")
		if _, err := os.Stat(root); err == nil {
			return nil
		}
		dir, err := os.MkdirTemp(cache, "mit-kerberos-")
		if err != nil {
			return err
		}
		defer os.RemoveAll(dir)
		cmd := exec.CommandContext(ctx, "sh", "-euc", unpackKerberos)
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "LC_ALL=C") // the script reads apt's output
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("cannot unpack Debian's packages of MIT Kerberos: %w\n%s", err, out)
		}
		return os.Rename(filepath.Join(dir, "root"), root)
	})
	return root, err
}
