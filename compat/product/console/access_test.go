package console

import (
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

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
	b.submit("Preview", "name", user)
	b.see("Adds user")
	b.audit("user-add")
	b.submitTwice("Add user", "password", "first", "repeated", "first")
	b.see("Added user")
	b.audit("users")
	b.show(screen{360, 740, "light"})
	b.waitFor(`[...document.querySelectorAll(".sidebar nav a")].every((a) => a.getBoundingClientRect().right <= innerWidth)`)
	b.waitFor(`[...document.querySelectorAll(".scroll")].every((e) => e.scrollWidth <= e.clientWidth)`)
	b.show(desktopLight)
	b.follow("Password of " + user)
	b.submit("Change password", "password", "second", "repeated", "second")

	b.follow("Log out")
	b.submit("Log in", "user", user, "password", "second")
	b.step("few rights", fewRights)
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

	b.step("link from another site", linkFromElsewhere)
	b.step("expired session", func(_ *testing.T, b *browser) { expiredSession(b, dir, password) })

	b.follow("Access")
	b.follow("Remove " + user)
	b.submit("Remove user", "confirm", user)
	b.follow("Remove admin")
	b.see("This locks you out")
	b.audit("user-remove")
	b.submit("Remove user", "confirm", "lock me out")
	b.see("Log in")
}

// fewRights opens all that the menu offers to a user without ACLs.
func fewRights(t *testing.T, b *browser) {
	offered := eval[[]string](b, `[...document.querySelectorAll(".sidebar nav a")].map((a) => a.textContent.trim())`)
	if !slices.Contains(offered, "Topics") || slices.Contains(offered, "Access") {
		t.Errorf("the menu offers %q", offered)
	}
	for _, section := range offered {
		b.follow(section)
	}
	b.load(http.StatusForbidden, chromedp.Navigate(b.origin+"/users"))
	b.see("needs DESCRIBE")
}

func linkFromElsewhere(_ *testing.T, b *browser) {
	b.load(http.StatusOK, chromedp.Navigate(`data:text/html,<a href="`+b.origin+`/brokers">Alert</a>`))
	b.follow("Alert")
	b.see("Log directories")
}

// expiredSession sends a form after its session has ended.
func expiredSession(b *browser, dir, password string) {
	topics := func() string {
		args := []string{"topic", "list", "-F", filepath.Join(dir, "admin.properties")}
		code, output := harness.RunArgs(b.t, harness.Binary(b.t), args, patience)
		if code != 0 {
			b.t.Fatalf("gregor %q: %s", args, output)
		}
		return output
	}
	b.open("/topics?create=1")
	// As another tab would. The broker then knows the session no more than one that has run out.
	eval[chromedp.Void](b, `fetch("/logout", { method: "POST", redirect: "manual" }).then(() => {})`)
	b.submit("Create topic", "name", "invoices")
	b.see("Your session has ended, so the form was not carried out.")
	b.submit("Log in", "user", "admin", "password", password)
	b.see("No topics yet")
	if listed := topics(); strings.Contains(listed, "invoices") {
		b.t.Errorf("the topic was created without a session:\n%s", listed)
	}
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
