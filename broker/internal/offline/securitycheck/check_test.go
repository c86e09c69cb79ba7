package securitycheck

import (
	"crypto/x509"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/security/sasl/scram"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/internal/testkit/certtest"
	"gregor/log/logdir"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newTree(t *testing.T) meta.Tree {
	tree, err := meta.OpenLocal(filepath.Join(t.TempDir(), meta.FileName))
	must(t, err)
	t.Cleanup(func() { must(t, tree.Close()) })
	return tree
}

// input returns a stopped broker whose metadata has the SCRAM-SHA-256 user alice.
func input(t *testing.T, settings ...string) Input {
	layer, err := config.Settings("test", settings)
	must(t, err)
	tree := newTree(t)
	must(t, scram.Offline{Tree: tree}.Set(t.Context(), "alice", "alice-secret", []scram.Mechanism{scram.SHA256}))
	view := func(do func(meta.Tree) error) error { return do(tree) }
	return Input{Layers: []config.Layer{layer}, View: view, Empty: newTree(t)}
}

// secure returns the settings of a broker without problems, followed by more.
func secure(t *testing.T, more ...string) []string {
	return append([]string{
		"listeners=SASL_SSL://:9093", "advertised.listeners=SASL_SSL://localhost:9093", keyStore(t),
		"sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512", "sasl.mechanism.inter.broker.protocol=SCRAM-SHA-256",
		"authorizer.class.name=" + config.StandardAuthorizer, "super.users=User:alice",
	}, more...)
}

func keyStore(t *testing.T, edits ...func(*x509.Certificate)) string {
	id := certtest.NewAuthority(t, "ca").Issue(t, "broker", edits...)
	return "ssl.keystore.location=" + certtest.File(t, id.KeyStore())
}

func has(list []string, text string) bool {
	return slices.ContainsFunc(list, func(s string) bool { return strings.Contains(s, text) })
}

func TestSecureBroker(t *testing.T) {
	r := Run(t.Context(), input(t, secure(t, "gregor.http.listener=https://127.0.0.1:8443")...))
	if len(r.Errors)+len(r.Warnings) > 0 || len(r.Listeners) != 2 {
		t.Fatalf("got %+v", r)
	}
	kafka, console := r.Listeners[0], r.Listeners[1]
	if c := kafka.Certificate; kafka.Protection != "encrypted, clients must log in" || c.Issuer != "CN=ca" ||
		c.Advertised != "localhost" || !c.CoversAdvertised {
		t.Errorf("got the listener %+v with %+v", kafka, c)
	}
	if m := kafka.Mechanisms; len(m) != 2 || !slices.Equal(m[0].Users, []string{"alice"}) || len(m[1].Users) > 0 {
		t.Errorf("alice has a password for SHA-256 only, but got %+v", m)
	}
	if console.Protection != "encrypted, users must log in; only this machine can connect" {
		t.Errorf("got the console %+v", console)
	}
	if a := r.Authorizer; !a.Enabled || *a.ACLs != 0 || !strings.HasPrefix(a.SuperUsers[0].Login, "can log in") {
		t.Errorf("got the authorizer %+v", a)
	}
}

func TestProblems(t *testing.T) {
	otherHost := func(c *x509.Certificate) { c.DNSNames = []string{"other.example"} }
	const nodes = "gregor.cluster=127.0.0.1:9092,127.0.0.1:9093,127.0.0.1:9094"
	for _, c := range []struct {
		settings       []string
		error, warning string
	}{
		{settings: []string{"listeners=PLAINTEXT://127.0.0.1:9092", "gregor.metrics.listener=127.0.0.1:9404"}},
		{settings: []string{"listeners=PLAINTEXT://:9092"}, warning: "other machines without authentication"},
		{settings: []string{"listeners=nonsense"}, error: "nonsense"},
		{settings: []string{"listeners=PLAINTEXT://127.0.0.1:9092", "super.user=User:a"}, warning: "super.user"},
		{
			settings: secure(t, "listeners=SASL_PLAINTEXT://:9093", "advertised.listeners=SASL_PLAINTEXT://localhost:9093"),
			warning:  "without encryption",
		},
		{settings: secure(t, "gregor.metrics.listener=:9404"), warning: "gregor.metrics.listener=127.0.0.1:9404"},
		{settings: secure(t, "ssl.keystore.location=missing.pem"), error: "missing.pem"},
		{settings: secure(t, keyStore(t, otherHost)), error: "localhost"},
		{settings: secure(t, "super.users=User:bob"), error: "no user in super.users can log in"},
		{
			settings: []string{
				nodes, "listeners=PLAINTEXT://127.0.0.1:9092", "authorizer.class.name=" + config.StandardAuthorizer,
				"allow.everyone.if.no.acl.found=true",
			},
			warning: "add User:ANONYMOUS to super.users",
		},
	} {
		r := Run(t.Context(), input(t, c.settings...))
		if c.error == "" && len(r.Errors) > 0 || c.error != "" && !has(r.Errors, c.error) ||
			c.error+c.warning == "" && len(r.Warnings) > 0 || c.warning != "" && !has(r.Warnings, c.warning) {
			t.Errorf("want the error %q and the warning %q, got %q and %q", c.error, c.warning, r.Errors, r.Warnings)
		}
	}
}

func TestUnreadMetadataIsNotTakenForEmpty(t *testing.T) {
	for cause, reported := range map[error]func(Report) bool{
		logdir.ErrInUse:       func(r Report) bool { return len(r.Errors) == 0 && has(r.Notes, "the broker is running") },
		fs.ErrPermission:      func(r Report) bool { return len(r.Errors) == 0 && has(r.Warnings, "as the broker's user") },
		errors.New("damaged"): func(r Report) bool { return has(r.Errors, "cannot read the metadata: damaged") },
	} {
		in := input(t, secure(t)...)
		in.View = func(func(meta.Tree) error) error { return cause }
		r := Run(t.Context(), in)
		if a := r.Authorizer; !reported(r) || a.ACLs != nil || a.SuperUsers[0].Login != "not checked" ||
			r.Listeners[0].Mechanisms[0].Note != "users not checked" {
			t.Errorf("%v: got %+v with %+v", cause, r, a)
		}
	}
}

func TestDynamicSecuritySettingsAreNamedWithoutTheirValues(t *testing.T) {
	in := input(t, secure(t)...)
	must(t, in.View(func(tree meta.Tree) error {
		path := controller.BrokerConfigPath(controller.ClusterDefault)
		_ = tree.Multi(t.Context(), meta.CreateOp(filepath.Dir(path), nil, meta.Persistent)) // it may exist
		keys := map[string]string{"ssl.keystore.password": "stored-secret", "log.retention.ms": "1"}
		return tree.Multi(t.Context(), meta.CreateOp(path, meta.EncodeConfig(keys), meta.Persistent))
	}))
	r := Run(t.Context(), in)
	if len(r.Warnings) != 1 || !has(r.Warnings, "ssl.keystore.password was set at run time") {
		t.Errorf("got the warnings %q", r.Warnings)
	}
	if text, err := json.Marshal(r); err != nil || strings.Contains(string(text), "-secret") {
		t.Errorf("got %s, error %v", text, err)
	}
}

func TestKeyThatEveryoneCanRead(t *testing.T) {
	setting := keyStore(t)
	_, path, _ := strings.Cut(setting, "=")
	dir := filepath.Dir(path)
	must(t, errors.Join(os.Chmod(path, 0o644), os.Chmod(dir, 0o755), os.Chmod(filepath.Dir(dir), 0o755)))
	if !readableByOthers(path) && os.Getenv("TMPDIR") != "" {
		t.Skip("TMPDIR is closed to other users")
	}
	warned := func() bool {
		return has(Run(t.Context(), input(t, secure(t, setting)...)).Warnings, path+" holds a private key")
	}
	if !warned() {
		t.Error("no warning for a key that everyone can read")
	}
	if must(t, os.Chmod(dir, 0o750)); warned() {
		t.Error("a warning although others cannot enter the directory")
	}
	if must(t, errors.Join(os.Chmod(dir, 0o755), os.Chmod(path, 0o640))); warned() {
		t.Error("a warning although only the group can read the key")
	}
}

func TestExpiredCertificateStopsOnlyClusterNode(t *testing.T) {
	expired := keyStore(t, func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Minute) })
	for setting, stops := range map[string]bool{"node.id=1": false, "gregor.cluster=localhost:9093": true} {
		in := input(t, "listeners=SSL://localhost:9093", "security.inter.broker.protocol=SSL", expired, setting)
		in.OnlyFiles = true
		if r := Run(t.Context(), in); has(r.Errors, "expired at") != stops {
			t.Errorf("%s: got the errors %q", setting, r.Errors)
		}
	}
}
