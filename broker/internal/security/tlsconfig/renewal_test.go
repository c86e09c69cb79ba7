package tlsconfig

import (
	"crypto/x509"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/broker/internal/core/filewatch"
	"gregor/internal/config"
	"gregor/internal/testkit/certtest"
)

// settle lets the Set look at its files until it has acted on them.
func settle() {
	<-time.After(3 * filewatch.RetryInterval)
	synctest.Wait()
}

// skip lets a long time pass without the cost of its polls.
func (f *fixture) skip(d time.Duration) {
	f.stopWatcher()
	<-time.After(d)
	f.stopWatcher = f.watcher.Start()
	settle()
}

func TestRenewedFilesAreTaken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.start(values{clientAuthKey: "requested"})
		otherCA := certtest.NewAuthority(t, "ca")
		oldClient, newClient := f.ca.Client(f.ca.Issue(t, "a")), f.ca.Client(otherCA.Issue(t, "b"))
		f.write(f.keyStore, f.ca.Issue(t, "renewed").KeyStore())
		f.write(f.trustStore, otherCA.CertificatePEM)
		settle()
		if got, stats := f.served(), f.set.Stats()[0]; got != "renewed" || stats.Reloads != 1 {
			t.Errorf("got %s, %+v", got, stats)
		}
		_, _, err := f.handshake(newClient)
		wantError(t, err, "")
		_, _, err = f.handshake(oldClient)
		wantError(t, err, "unknown authority")
	})
}

// Kubernetes renews a mounted Secret by pointing the link ..data at a new directory.
func TestMountedSecretIsRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, dir := newFixture(t), t.TempDir()
		static := values{"ssl.keystore.location": dir}
		wantError(t, f.apply(static), "tls.key")
		mount := func(name string) {
			id, version := f.ca.Issue(t, name), t.TempDir()
			f.write(filepath.Join(version, "tls.key"), strings.TrimSpace(id.KeyPEM))
			f.write(filepath.Join(version, "tls.crt"), id.CertificatePEM)
			wantError(t, os.Symlink(version, filepath.Join(dir, "..new")), "")
			wantError(t, os.Rename(filepath.Join(dir, "..new"), filepath.Join(dir, "..data")), "")
		}
		mount("first")
		for _, name := range []string{"tls.key", "tls.crt"} {
			wantError(t, os.Symlink(filepath.Join("..data", name), filepath.Join(dir, name)), "")
		}
		f.start(static)
		if got := f.served(); got != "first" {
			t.Errorf("got %s", got)
		}
		mount("renewed")
		if settle(); f.served() != "renewed" {
			t.Error("the renewed Secret is not used")
		}
	})
}

func TestUnusableFilesKeepTheOldCertificate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		cluster := values{"zookeeper.connect": "unused.invalid:2181"}
		f.start(cluster)
		next := f.ca.Issue(t, "next")
		expired := f.ca.Issue(t, "next", func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Hour) })
		for i, content := range []string{
			"", next.KeyStore()[:400], next.KeyPEM + expired.CertificatePEM, expired.KeyStore(),
			certtest.NewAuthority(t, "not trusted yet").Issue(t, "next").KeyStore(), "missing",
		} {
			if f.write(f.keyStore, content); content == "missing" {
				wantError(t, os.Remove(f.keyStore), "")
			}
			settle()
			wantError(t, f.apply(cluster), "") // an unrelated change of settings still works
			got, failures := f.served(), f.set.Stats()[0].ReloadFailures
			if logged := f.logged("keeping the previous"); got != "broker" || failures != int64(i+1) || logged != i+1 {
				t.Fatalf("store %d: got %s, %d failures, %d log lines", i, got, failures, logged)
			}
		}
		f.write(f.keyStore, next.KeyStore())
		if settle(); f.served() != "next" {
			t.Error("the complete store is not taken")
		}
	})
}

func TestCertificateIsTakenOnceItIsValid(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.start(nil)
		f.write(f.keyStore, f.ca.Issue(t, "early", func(c *x509.Certificate) {
			c.NotBefore = time.Now().Add(4 * filewatch.RetryInterval)
		}).KeyStore())
		for _, want := range []string{"broker", "early"} {
			if settle(); f.served() != want {
				t.Errorf("got %s, want %s", f.served(), want)
			}
		}
	})
}

func TestSameSettingsReloadAtOnce(t *testing.T) {
	f := newFixture(t)
	before := f.start(nil)
	f.write(f.keyStore, f.ca.Issue(t, "renewed").KeyStore())
	if after := f.start(nil); after != before || f.served() != "renewed" {
		t.Errorf("got %s", f.served())
	}
}

func TestDynamicKeyStoreMustKeepItsNames(t *testing.T) {
	for _, tc := range []struct {
		name, host, allow, want string
	}{
		{"broker", "localhost", allowDNKey, ""},
		{"other", "localhost", allowSANKey, allowDNKey},
		{"other", "localhost", allowDNKey, ""},
		{"broker", "b.example", allowDNKey, allowSANKey},
		{"broker", "b.example", allowSANKey, ""},
	} {
		f, static := newFixture(t), values{tc.allow: "true"}
		l := f.start(static)
		next := f.ca.Issue(t, tc.name, func(c *x509.Certificate) { c.DNSNames = []string{tc.host} })
		wantError(t, f.apply(static, config.Layer{Source: config.SourceDynamicBroker, Values: values{
			"listener.name.ssl.ssl.keystore.location": certtest.File(t, next.KeyStore()),
		}}), tc.want)
		if taken := l.Chain()[0].Equal(next.Certificate); taken != (tc.want == "") {
			t.Errorf("%v: taken: %v", tc, taken)
		}
	}
}

func TestExpiryIsWarnedOfDaily(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, end := newFixture(t), time.Now().Add(expiryWarning+time.Hour)
		f.write(f.keyStore, f.ca.Issue(t, "broker", func(c *x509.Certificate) { c.NotAfter = end }).KeyStore())
		f.start(nil)
		for want := range 3 {
			if got := f.logged("expires at"); got != want || !f.set.Stats()[0].Expires.Equal(end) {
				t.Errorf("after %d days: %d warnings, %+v", want, got, f.set.Stats())
			}
			f.skip(day)
		}
	})
}

func TestRenewalMustKeepTheIntermediate(t *testing.T) {
	f := newFixture(t)
	issuing := f.ca.Issue(t, "issuing", func(c *x509.Certificate) { c.IsCA, c.BasicConstraintsValid = true, true })
	f.write(f.keyStore, issuing.Issue(t, "broker").KeyStore()+issuing.CertificatePEM)
	f.start(nil)
	renewed := issuing.Issue(t, "broker").KeyStore()
	for _, step := range []struct{ store, want string }{
		{renewed, `the intermediate "CN=issuing" is missing`},
		{renewed + issuing.CertificatePEM, ""},
		{f.ca.Issue(t, "broker").KeyStore() + f.ca.CertificatePEM, ""},
		{f.ca.Issue(t, "broker").KeyStore(), ""},
	} {
		f.write(f.keyStore, step.store)
		wantError(t, f.set.Reload(), step.want)
		f.wantHandshake(nil, "")
	}
}
