package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/cmd/gregor/internal/clitest/embedtest"
)

func checkPrivate(t *testing.T, path string) {
	t.Helper()
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%s: got %v, %v, want a file with the mode 0600", path, info, err)
	}
}

func TestUserAddWritesAClientFile(t *testing.T) {
	sh := newShell(t)
	sh.expect(0, "security init secure")
	const offline = "user add bob --generate --config secure/server.properties --client-file bob"
	sh.expect(1, offline, "--client-server")
	sh.expect(1, offline+" --client-server SSL://localhost:1", "must be SASL_SSL://")
	sh.expect(0, offline+" --client-server SASL_SSL://localhost:1", "trusts the system's")
	admin := sh.serve()

	sh.input(` a"\n;é$ `).expect(0, "user add a=l,ice --client-file alice"+admin, "are in alice")
	checkPrivate(t, "alice")
	sh.expect(0, "topic list --timeout 2m -F alice")
	before := sh.read("alice")
	sh.expect(1, "user add carol --generate --client-file alice"+admin, "add --overwrite")
	sh.expect(1, "user add carol --generate --client-file missing/carol"+admin, "cannot write missing/carol")
	sh.expect(1, "user add carol --generate --client-file secure --overwrite"+admin, "name a regular file")
	sh.expect(1, "user add bob --generate --client-file alice --overwrite"+admin, "add --replace")
	if users := sh.expect(0, "user list"+admin); strings.Contains(users, "carol") || sh.read("alice") != before {
		t.Errorf("a command that failed has changed the file or the users:\n%s", users)
	}
	output := sh.expect(0, "user add a=l,ice --generate --replace --client-file alice --overwrite --format json"+admin)
	if strings.Contains(output, "password") || sh.read("alice") == before {
		t.Errorf("want the new password only in the file, got %s", output)
	}
	sh.expect(0, "topic list --timeout 2m -F alice")
	if left, _ := filepath.Glob(".gregor-*"); left != nil {
		t.Errorf("temporary files are left: %v", left)
	}
}

func TestProfiles(t *testing.T) {
	b := embedtest.StartBroker(t)
	home := t.TempDir()
	expect := func(variable string, code int, line, want string) {
		t.Helper()
		got, out, errs := call([]string{"XDG_CONFIG_HOME=" + home, variable}, strings.Fields(line)...)
		if got != code || !strings.Contains(strings.Join(strings.Fields(errs+out), " "), want) {
			t.Errorf("%s: exit code %d, want %d and %q:\n%s%s", line, got, code, want, errs, out)
		}
	}
	const selected = "GREGOR_PROFILE=dev"
	expect("", 0, "profile list --format json", "[]")
	expect("", 0, "profile create dev -b localhost:1", "export "+selected)
	expect("", 1, "profile create dev -b "+b.Addr(), "add --replace")
	expect("", 0, "profile create dev --replace -b "+b.Addr(), "Saved")
	checkPrivate(t, filepath.Join(home, "gregor", "profiles", "dev.properties"))
	expect(selected, 0, "profile list", "dev yes PLAINTEXT "+b.Addr())
	expect("", 1, "profile use dev", "export GREGOR_PROFILE=")

	expect("", 0, "topic create orders -c retention.ms=7d --timeout 2m --profile dev", "Created")
	expect(selected, 0, "topic alter orders -c retention.ms=1h --timeout 2m",
		"Cluster: "+b.Addr()+" (from profile dev) gregor: warning: retention.ms=3600000 will delete older records")
	expect("", 1, "user list --profile dev --data-dir "+t.TempDir(), "give either")
	expect("", 0, "profile delete dev", "Deleted")
	expect(selected, 1, "topic list", "there is no profile")
}
