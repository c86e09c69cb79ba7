package console

import (
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"gregor/compat/harness"
)

// TestAccess lets a new user in by way of a denial, limits that user and removes it again.
func TestAccess(t *testing.T) {
	t.Parallel()
	dir, address := initSecurity(t), harness.FreeAddr(t)
	harness.Start(t, harness.Config{
		File: filepath.Join(dir, "server.properties"), Flags: []string{"--http", "https://" + address},
	})
	password := strings.TrimSpace(readFile(t, filepath.Join(dir, "admin.password")))
	b := startBrowser(t, "https://"+address, trust(t, filepath.Join(dir, "broker.pem")))
	const user = "<img data-injected>"

	b.open("/users")
	b.submit("Log in", "user", "admin", "password", password)
	b.follow("New user")
	b.submit("Add user", "name", user, "password", "first", "repeated", "first")
	b.audit("users")
	b.show(screen{360, 740, "light"})
	b.waitFor(`new Set([...document.querySelectorAll(".sidebar nav a")].map((a) => a.offsetTop)).size === 1`)
	b.waitFor(`[...document.querySelectorAll(".scroll")].every((e) => e.scrollWidth <= e.clientWidth)`)
	b.show(desktopLight)
	b.follow("Password of " + user)
	b.submit("Change password", "password", "second", "repeated", "second")

	b.follow("Log out")
	b.submit("Log in", "user", user, "password", "second")
	b.load(http.StatusForbidden, b.mouse("Access"))
	b.follow("Log out")
	b.submit("Log in", "user", "admin", "password", password)

	b.open("/denials")
	b.see("User:" + user)
	b.audit("denials")
	b.follow("Allow")
	b.see("ALLOW User:" + user)
	b.click("Edit")
	b.audit("acl-add")
	b.follow("Add ACL")
	b.see("Added the ACL", "User:"+user)
	b.audit("acls")
	b.follow("Remove")
	b.follow("Remove ACL")
	b.see("No ACL")

	b.follow("Quotas")
	b.follow("New quota")
	b.submit("Preview", "user", "<default>", "client_id", "nightly-export", "producer_byte_rate", "1048576")
	b.follow("Change quotas")
	b.see("nightly-export", "MiB/s")
	b.audit("quotas")

	b.follow("Users")
	b.follow("Remove " + user)
	b.submit("Remove user", "confirm", user)
	b.follow("Remove admin")
	b.see("This locks you out")
	b.audit("user-remove")
	b.submit("Remove user", "confirm", "lock me out")
	b.see("Log in")
}

// initSecurity returns a directory from "gregor security init".
func initSecurity(t *testing.T) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "secure")
	_, port, err := net.SplitHostPort(harness.FreeAddr(t))
	check(t, err)
	args := []string{"security", "init", dir, "--port", port, "--data-dir", filepath.Join(t.TempDir(), "data")}
	if code, output := harness.RunArgs(t, harness.Binary(t), args, patience); code != 0 {
		t.Fatalf("gregor %q: %s", args, output)
	}
	return dir
}
