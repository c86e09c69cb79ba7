package securitycheck

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"gregor/internal/login/jaas"
	"gregor/internal/testkit/certtest"
)

func TestTrials(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0") // as by a broker that runs
	must(t, err)
	defer taken.Close()
	const cluster, asksForCertificate = "zookeeper.connect=127.0.0.1:1", "listener.name.sasl_ssl.ssl.client.auth=required"
	login := func(mechanism, module, options string, more ...string) []string {
		return append(more, "sasl.enabled.mechanisms="+mechanism, "sasl.mechanism.inter.broker.protocol="+mechanism,
			fmt.Sprintf("listener.name.sasl_ssl.%s.sasl.jaas.config=%s required %s;", strings.ToLower(mechanism), module, options))
	}
	ca := certtest.NewAuthority(t, "clients")
	trust := "ssl.truststore.location=" + certtest.File(t, ca.CertificatePEM)
	trusted := "ssl.keystore.location=" + certtest.File(t, ca.Issue(t, "broker").KeyStore())
	for _, c := range []struct {
		settings []string
		want     string
		fails    bool
	}{
		{nil, "TLS succeeded SCRAM-SHA-256 not tried", false},
		{login("SCRAM-SHA-256", jaas.SCRAMModule, `username=alice password="alice-secret"`, cluster), "(as alice)", false},
		{login("SCRAM-SHA-256", jaas.SCRAMModule, `username=alice password=old`, cluster), "failed (wrong password)", true},
		{login("PLAIN", jaas.PlainModule, `username=unused password=a user_alice=b`), "PLAIN succeeded (as alice)", false},
		{login("PLAIN", jaas.PlainModule, `username=alice password=a user_alice=b`, cluster), "(wrong password)", true},
		{login("OAUTHBEARER", jaas.OAuthBearerModule, `unsecuredLoginStringClaim_sub=bob`), "succeeded (as bob)", false},
		{[]string{asksForCertificate, trust}, "client certificates were not tried", false},
		{[]string{asksForCertificate, trust, trusted}, "with the listener's certificate", false},
		{
			[]string{"ssl.enabled.protocols=TLSv1.2", "ssl.cipher.suites=TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"},
			"TLS failed", true, // the key is not RSA
		},
	} {
		r := Run(t.Context(), input(t, secure(t, append(c.settings, "listeners=SASL_SSL://"+taken.Addr().String())...)...))
		if got := fmt.Sprint(r.Listeners); !strings.Contains(got, c.want) || c.fails != (len(r.Errors) > 0) {
			t.Errorf("want %q, got %s with the errors %q", c.want, got, r.Errors)
		}
	}
}
