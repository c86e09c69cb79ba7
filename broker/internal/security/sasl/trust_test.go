package sasl

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"gregor/internal/testkit/certtest"
)

func TestProviderTrustIgnoresUnmarkedCertificates(t *testing.T) {
	own, other := certtest.NewAuthority(t, "own"), certtest.NewAuthority(t, "other")
	c, warning, err := trustOptions{location: certtest.File(t, own.PKCS12(t, other.Certificate))}.load()
	if err != nil || !c.RootCAs.Equal(own.Client(nil).RootCAs) || !strings.Contains(warning, "CN=other") {
		t.Errorf("got %q, %v, want trust in CN=own only and a warning about CN=other", warning, err)
	}
}

func TestProviderIsVerifiedWithTheDefaultTrustStore(t *testing.T) {
	provider := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"keys":[{"kty":"OKP","crv":"Ed25519","x":%q}]}`, strings.Repeat("A", 43))
	}))
	provider.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	provider.StartTLS()
	defer provider.Close()
	right := certtest.File(t, certtest.PEM("CERTIFICATE", provider.Certificate().Raw))
	wrong := certtest.File(t, certtest.NewAuthority(t, "other").CertificatePEM)
	for _, c := range []struct{ store, options, want string }{
		{right, "", "<nil>"},
		{"", "", "authority in " + defaultTrustKey},
		{wrong, "", "authority to the trust store " + wrong},
		{right, `ssl.truststore.location="` + wrong + `"`, "authority to the trust store " + wrong},
		{right + ".missing", "", defaultTrustKey},
	} {
		err := prepare(t, NewSet(slog.New(slog.DiscardHandler), time.Now), enable+bearerName, bearerLine+c.options+";",
			keysURLKey+"="+provider.URL, bearerPrefix+"expected.issuer=i", bearerPrefix+"expected.audience=a",
			defaultTrustKey+"="+c.store)
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%v: got %v", c, err)
		}
	}

	set := NewSet(slog.New(slog.DiscardHandler), time.Now)
	load := func() error {
		return prepare(t, set, enable+bearerName, bearerLine+";", keysURLKey+"="+provider.URL,
			bearerPrefix+"expected.issuer=i", bearerPrefix+"expected.audience=a", defaultTrustKey+"="+right)
	}
	if err := errors.Join(load(), os.Rename(wrong, right)); err != nil {
		t.Fatal(err)
	}
	if !set.Files().Changed() {
		t.Error("the trust store is not watched")
	}
	if err := load(); !strings.Contains(fmt.Sprint(err), "authority to the trust store") {
		t.Errorf("the changed trust store was not tried: %v", err)
	}
}
