package tlsconfig

import (
	"crypto/x509"
	"os"
	"testing"
	"testing/synctest"

	"gregor/internal/testkit/certtest"
)

const listsKey = revocationLists + ".location"

func (f *fixture) wantHandshake(id *certtest.Identity, want string) {
	f.Helper()
	_, _, err := f.handshake(f.ca.Client(id))
	wantError(f.T, err, want)
}

func TestRevocationsAreReloadedAndKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		initial := f.ca.Revoke(t)
		first, second, path := f.ca.Issue(t, "a"), f.ca.Issue(t, "b"), certtest.File(t, initial)
		f.start(values{clientAuthKey: "required", listsKey: path})
		f.wantHandshake(first, "")
		for _, change := range []func(){
			func() { f.write(path, f.ca.Revoke(t, first)) },
			func() { f.skip(day) },
			func() { f.write(path, "") },
			func() { f.write(path, initial) },
			func() { f.write(path, certtest.NewAuthority(t, "ca").Revoke(t)) },
			func() { os.Remove(path) },
		} {
			change()
			settle()
			f.wantHandshake(first, "revoked")
			f.wantHandshake(second, "")
		}
		if late, failed := f.logged("due for an update"), f.logged("cannot be used"); late != 1 || failed != 4 {
			t.Errorf("got %d warnings and %d errors", late, failed)
		}
		f.write(f.keyStore, "half written")
		f.write(path, f.ca.Revoke(t, first, second))
		settle()
		f.wantHandshake(second, "revoked")
	})
}

func TestRevokedIntermediateAuthority(t *testing.T) {
	f := newFixture(t)
	team := f.ca.Issue(t, "team", func(c *x509.Certificate) { c.IsCA, c.BasicConstraintsValid = true, true })
	f.write(f.trustStore, f.ca.CertificatePEM+team.CertificatePEM)
	f.start(values{clientAuthKey: "required", listsKey: certtest.File(t, f.ca.Revoke(t, team))})
	f.wantHandshake(team.Issue(t, "app"), `"CN=team" with the serial number`)
}

func TestRevokedBrokerIsNotDialed(t *testing.T) {
	f := newFixture(t)
	own := f.ca.Issue(t, "broker")
	f.write(f.keyStore, own.KeyStore())
	l := f.start(values{"zookeeper.connect": "unused.invalid:2181", listsKey: certtest.File(t, f.ca.Revoke(t, own))})
	_, _, err := f.handshake(l.ClientConfig("localhost"))
	wantError(t, err, "revoked")
	if len(l.Defects()) != 1 || f.logged("was revoked") != 1 {
		t.Errorf("the defects are %q, and the log has:\n%s", l.Defects(), &f.log)
	}
}

func TestRevocationListsWithoutEffectAreReported(t *testing.T) {
	f := newFixture(t)
	wantError(t, f.apply(values{listsKey: f.keyStore + ".missing"}), listsKey)
	f.start(values{listsKey: certtest.File(t, certtest.NewAuthority(t, "other").Revoke(t))})
	if f.logged("is not verified") != 1 || f.logged("keeps nobody out") != 1 {
		t.Errorf("the log has:\n%s", &f.log)
	}
}
