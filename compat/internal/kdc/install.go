package kdc

import (
	"context"

	"gregor/compat/internal/debian"
)

// download includes MIT's libraries even if they are installed, since their versions must all agree.
const download = `
programs="krb5-kdc krb5-admin-server krb5-user libsasl2-modules-gssapi-mit libverto-libev1"
libraries=$(apt-cache depends --important $programs |
	awk '$2 ~ /^lib(krb5|k5|kadm5|kdb5|gss|verto1|ev4|ss2|com-err|keyutils)/ { print $2 }' | sort -u)
apt-get download -q $programs $libraries`

// Ensure returns the folder in the cache into which MIT's KDC, its tools and the GSSAPI plugin for kcat are unpacked.
func Ensure(ctx context.Context) (string, error) { return debian.Unpack(ctx, "krb5", download) }
