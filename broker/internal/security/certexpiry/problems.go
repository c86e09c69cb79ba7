package certexpiry

import (
	"crypto/x509"
	"fmt"
	"slices"
	"time"

	"gregor/internal/problem"
)

// MaxNotice is the longest time by which a warning precedes an expiry.
const MaxNotice = 30 * 24 * time.Hour

// due returns when a certificate should have been renewed. Tools renew a short-lived one only after most of its
// lifetime, so it gets no more notice than a tenth of that.
func due(c *x509.Certificate) time.Time {
	return c.NotAfter.Add(-min(MaxNotice, c.NotAfter.Sub(c.NotBefore)/10))
}

// Problems reports the needed certificates that are not valid, or due for renewal. One that several stores share is
// reported for the first of them.
func Problems(subject problem.Subject, now time.Time, all ...Stores) (problems []problem.Problem) {
	var reported []*x509.Certificate
	for _, s := range all {
		for _, c := range s.needed(now) {
			if sound := !now.Before(c.NotBefore) && now.Before(due(c)); sound || slices.ContainsFunc(reported, c.Equal) {
				continue
			}
			reported = append(reported, c)
			problems = append(problems, s.describe(subject, c, now))
		}
	}
	return problems
}

func (s Stores) describe(subject problem.Subject, c *x509.Certificate, now time.Time) problem.Problem {
	p := problem.Problem{Kind: problem.CertificateExpiring, Subject: subject}
	noun := "certificate authority"
	switch {
	case len(s.Own) > 0 && c.Equal(s.Own[0]):
		noun, p.Fix = "certificate", "renew it in "+s.KeyStore
	case slices.ContainsFunc(s.Trusted, c.Equal):
		p.Fix = "add its successor to every trust store, replace the certificates that it has issued, and remove it from " +
			s.TrustStore
	default:
		p.Fix = "put a certificate with a current chain into " + s.KeyStore
	}
	if s.Reload != "" {
		p = p.WithFix("%s, then run %s", p.Fix, s.Reload)
	}
	verb, at := "expires", c.NotAfter
	switch {
	case now.After(c.NotAfter):
		p.Kind, verb = problem.CertificateExpired, "expired"
	case now.Before(c.NotBefore):
		p.Kind, p.Fix = problem.CertificateExpired, "check this machine's clock"
		verb, at = "only becomes valid", c.NotBefore
	}
	p.Cause = fmt.Sprintf("the %s %q of %s %s at %s", noun, c.Subject, s.User, verb, at.UTC().Format(time.RFC3339))
	if subject.Type == problem.BrokerType {
		p.Cause = "on broker " + subject.Name + ", " + p.Cause
	}
	return p
}
