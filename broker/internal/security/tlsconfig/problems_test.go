package tlsconfig

import (
	"crypto/x509"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/problem"
	"gregor/internal/testkit/certtest"
)

func (f *fixture) wantProblems(kinds ...problem.Kind) {
	f.Helper()
	got := append(f.set.Problems(1), f.jobs.Check(1)()...)
	if !slices.EqualFunc(got, kinds, func(p problem.Problem, k problem.Kind) bool { return p.Kind == k }) {
		f.Errorf("got %v, want %v", got, kinds)
	}
}

func TestAShortLivedCertificateIsAProblemOnlyIfItsRenewalIsLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.start(nil)
		renew := func() {
			f.write(f.keyStore, f.ca.Issue(t, "broker", func(c *x509.Certificate) {
				c.NotBefore, c.NotAfter = time.Now(), time.Now().Add(time.Hour)
			}).KeyStore())
		}
		renew()
		<-time.After(50 * time.Minute)
		f.wantProblems()
		<-time.After(5 * time.Minute)
		f.wantProblems(problem.CertificateExpiring)
		<-time.After(6 * time.Minute)
		f.wantProblems(problem.CertificateExpired)
		renew()
		settle()
		f.wantProblems()
	})
}

func TestTheCertificatesOfTheConsoleAndTheRegistryAreChecked(t *testing.T) {
	f := newFixture(t)
	f.write(f.keyStore, f.ca.Issue(t, "broker", func(c *x509.Certificate) { c.NotAfter = time.Now().Add(day) }).KeyStore())
	for _, key := range []string{"gregor.http.listener", "gregor.registry.listener"} {
		f.start(values{"listeners": "PLAINTEXT://localhost:0", key: "https://localhost:0"})
		f.wantProblems(problem.CertificateExpiring)
	}
}

func TestARejectedRenewalIsAProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		lists := certtest.File(t, f.ca.Revoke(t))
		static := values{revocationLists + ".location": lists}
		f.start(static)
		wantError(t, os.Rename(f.keyStore, f.keyStore+".old"), "")
		f.write(f.keyStore, "half a store")
		settle()
		f.wantProblems(problem.RenewalRejected)
		wantError(t, os.Rename(f.keyStore+".old", f.keyStore), "")
		settle()
		f.wantProblems()

		f.write(lists, "half a list") // which has a kind of its own
		settle()
		f.wantProblems()
	})
}

func TestTheAuthorityOfAClientIsChecked(t *testing.T) {
	f := newFixture(t)
	old := f.ca.Issue(t, "old", func(c *x509.Certificate) {
		c.IsCA, c.BasicConstraintsValid, c.NotAfter = true, true, time.Now().Add(day)
	})
	f.write(f.trustStore, f.ca.CertificatePEM+old.CertificatePEM)
	static := values{clientAuthKey: "required"}
	f.start(static)
	f.wantProblems()
	_, _, err := f.handshake(f.ca.Client(old.Issue(t, "app")))
	wantError(t, err, "")
	f.write(f.keyStore, f.ca.Issue(t, "broker").KeyStore())
	f.start(static)
	f.wantProblems(problem.CertificateExpiring)
	f.write(f.trustStore, f.ca.CertificatePEM)
	f.start(static)
	f.wantProblems()
}
