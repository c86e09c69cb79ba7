package console

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"gregor/compat/harness"
)

// TestLoginAndReadOnly visits a broker from "gregor security init" over TLS, with its console in read-only mode.
func TestLoginAndReadOnly(t *testing.T) {
	t.Parallel()
	dir, address := filepath.Join(t.TempDir(), "secure"), harness.FreeAddr(t)
	gregor := func(args ...string) {
		t.Helper()
		if out, err := exec.CommandContext(t.Context(), harness.Binary(t), args...).CombinedOutput(); err != nil {
			t.Fatalf("gregor %q: %v\n%s", args, err, out)
		}
	}
	_, port, err := net.SplitHostPort(harness.FreeAddr(t))
	check(t, err)
	gregor("security", "init", dir, "--port", port, "--data-dir", filepath.Join(t.TempDir(), "data"))
	broker := harness.Start(t, harness.Config{
		File:  filepath.Join(dir, "server.properties"),
		Flags: []string{"--http", "https://" + address},
		Set:   []string{"gregor.http.read.only=true"},
	})
	gregor("topic", "create", "orders", "-F", filepath.Join(dir, "admin.properties"))
	password := strings.TrimSpace(readFile(t, filepath.Join(dir, "admin.password")))
	b := startBrowser(t, "https://"+address, trust(t, filepath.Join(dir, "broker.pem")))

	b.open("/brokers")
	b.fill("Log in", "user", "admin", "password", "not the password")
	b.load(http.StatusUnauthorized, b.mouse("Log in"))
	b.waitFor(`document.querySelector("[role=alert]")`)
	b.audit("login")
	b.submit("Log in", "password", password)
	b.see("Log directories", "admin", "Read-only")
	b.audit("read-only")

	for _, page := range []string{
		"?create=1", "/orders?produce=1", "/orders/partitions", "/orders/settings?name=retention.ms", "/orders/delete",
	} {
		b.open("/topics" + page)
		b.see("orders")
		b.miss("New topic", "Produce a record")
		b.waitFor(`!document.querySelector("main form[method=post]")`)
	}

	b.follow("Log out")
	b.open("/brokers")
	b.miss("Log directories")

	b.submit("Log in", "user", "admin", "password", password)
	b.open("/brokers")
	broker.Stop(t)
	b.click("Live")
	b.click("Paused") // resuming refreshes at once
	b.see("This page is out of date")
}

// trust makes Chromium accept the certificate in a PEM file, and no other that it does not know.
func trust(t *testing.T, path string) chromedp.ExecAllocatorOption {
	block, rest := pem.Decode([]byte(readFile(t, path)))
	for block != nil && block.Type != "CERTIFICATE" {
		block, rest = pem.Decode(rest)
	}
	if block == nil {
		t.Fatalf("%s has no certificate", path)
	}
	certificate, err := x509.ParseCertificate(block.Bytes)
	check(t, err)
	hash := sha256.Sum256(certificate.RawSubjectPublicKeyInfo)
	return chromedp.Flag("ignore-certificate-errors-spki-list", base64.StdEncoding.EncodeToString(hash[:]))
}
