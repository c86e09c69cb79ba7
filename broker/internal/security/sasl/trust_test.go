package sasl

import (
	"strings"
	"testing"

	"gregor/broker/internal/testkit/certtest"
)

func TestProviderTrustIgnoresUnmarkedCertificates(t *testing.T) {
	own, other := certtest.NewAuthority(t, "own"), certtest.NewAuthority(t, "other")
	c, warning, err := trustOptions{location: certtest.File(t, own.PKCS12(t, other.Certificate))}.load()
	if err != nil || !c.RootCAs.Equal(own.Client(nil).RootCAs) || !strings.Contains(warning, "CN=other") {
		t.Errorf("got %q, %v, want trust in CN=own only and a warning about CN=other", warning, err)
	}
}
