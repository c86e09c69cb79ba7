package tlsconfig

import (
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"gregor/internal/testkit/certtest"
	"gregor/log/vfs"
)

func TestHistoryOfRevocationLists(t *testing.T) {
	f, dirs := newFixture(t), []string{t.TempDir(), t.TempDir(), t.TempDir()}
	for _, dir := range dirs[:2] {
		f.write(filepath.Join(dir, "meta.properties"), "")
	}
	restart := func(settings values) error {
		f.set = NewSet(f.set.logger)
		f.set.KeepRevocationsIn(vfs.OS(), dirs)
		return f.apply(settings)
	}
	older, newer := f.ca.Revoke(t), f.ca.Revoke(t, f.ca.Issue(t, "lost"))
	path := certtest.File(t, newer)
	wantError(t, restart(values{listsKey: path}), "")

	block, _ := pem.Decode([]byte(newer))
	encode := base64.StdEncoding.EncodeToString
	want := fmt.Sprintf(`[{"listener":"SSL","location":%q,"lists":%q,"signers":[%q]}]`,
		path, encode(block.Bytes), encode(f.ca.Certificate.Raw))
	if got, err := os.ReadFile(filepath.Join(dirs[0], "gregor-revocations.json")); string(got) != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
	if entries, _ := os.ReadDir(dirs[2]); len(entries) > 0 {
		t.Errorf("the directory that is not in use has %v", entries)
	}

	f.write(path, older)
	f.write(filepath.Join(dirs[0], historyFile), "damaged")
	wantError(t, restart(values{listsKey: certtest.File(t, older)}), "older than")
	renamed := values{listsKey: path, "listeners": "SASL_SSL://localhost:0"}
	wantError(t, restart(renamed), "older than")

	next := certtest.NewAuthority(t, "next")
	f.write(path, next.Revoke(t))
	wantError(t, restart(values{listsKey: path}), "is missing")
	f.write(f.trustStore, next.CertificatePEM)
	wantError(t, restart(values{listsKey: path}), "")
	if f.logged("cannot read the earlier") == 0 || f.logged("has been removed") != 1 {
		t.Errorf("the log has:\n%s", &f.log)
	}
}
