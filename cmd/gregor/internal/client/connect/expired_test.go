package connect

import (
	"crypto/tls"
	"crypto/x509"
	"strings"
	"testing"
)

func TestAdviceForExpiredCertificate(t *testing.T) {
	err := &tls.CertificateVerificationError{Err: x509.CertificateInvalidError{Reason: x509.Expired}}
	if fix := securityFix(err); !strings.Contains(fix, "gregor security renew") {
		t.Errorf("got %q", fix)
	}
}
