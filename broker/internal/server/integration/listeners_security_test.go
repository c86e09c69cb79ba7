package integration_test

import (
	"log/slog"
	"slices"
	"strings"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/server/dynconfig"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/internal/testkit/certtest"
)

const (
	protocolMapKey = "listener.security.protocol.map"
	plaintext      = "PLAINTEXT://127.0.0.1:0"
	saslPlaintext  = "SASL_PLAINTEXT://127.0.0.1:0"
)

// addSASL adds a listener with SASL to a broker whose file has its users but only PLAINTEXT.
func addSASL(t testing.TB, dir, listeners string) (b *brokertest.Broker, file []string) {
	t.Helper()
	file = append(brokertest.WithUsers("alice"), "listeners", plaintext)
	b = brokertest.Start(t, dir, file...)
	b.Dial().MustAlter(kafkatest.BrokerResource, "0", kafkatest.Set("listeners", listeners))
	return b, file
}

func TestProtectedListenerAtRunTime(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	b, file := addSASL(t, dir, plaintext+","+saslPlaintext)
	for range 2 {
		c := kafkatest.Dial(t, b.Addrs()[1]).Login("alice", brokertest.Password("alice"))
		if got := c.Brokers(); got != b.Addrs()[1] {
			t.Errorf("the client is told %s, want %s", got, b.Addrs()[1])
		}
		for _, validateOnly := range []bool{true, false} {
			for _, tc := range []struct{ key, value, want string }{
				{protocolMapKey, "PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:PLAINTEXT", "cannot be updated"},
				{"listeners", plaintext + "," + saslPlaintext + ",SSL://127.0.0.1:0", "ssl.keystore"},
			} {
				got := c.IncrementalAlter(kafkatest.BrokerResource, "0", validateOnly, kafkatest.Set(tc.key, tc.value))
				if !strings.HasPrefix(got, "42 ") || !strings.Contains(got, tc.want) {
					t.Errorf("%s=%s: got %q, want %q", tc.key, tc.value, got, tc.want)
				}
			}
		}
		b.Stop()
		b = brokertest.Start(t, dir, file...)
	}
}

func TestStartDoesNotFallBackToAnOpenListener(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	b, file := addSASL(t, dir, saslPlaintext)
	b.Stop()
	for name, changed := range map[string][]string{
		"the users are gone":     nil,
		"the file does not suit": append(file, "advertised.listeners", "PLAINTEXT://a.example:1"),
	} {
		if err := brokertest.New(t, broker.Config{}, dir, changed...).Start(t.Context()); err == nil {
			t.Fatalf("%s: the broker has started", name)
		}
	}
}

func TestStoredSettingsDoNotOpenAListener(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	b := brokertest.Start(t, dir)
	b.Dial().MustAlter(kafkatest.BrokerResource, "0", kafkatest.Set(protocolMapKey, "PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:PLAINTEXT"))
	b.Stop()
	brokertest.Start(t, dir, brokertest.WithUsers("alice")...).DialAs("alice")
}

func TestClientCertificatesStayRequired(t *testing.T) {
	t.Parallel()
	ca := certtest.NewAuthority(t, "ca")
	b := brokertest.Start(t, t.TempDir(), "listeners", "SSL://127.0.0.1:0", "ssl.client.auth", "required",
		"ssl.keystore.type", "PEM", "ssl.keystore.location", certtest.File(t, ca.Issue(t, "broker").KeyStore()),
		"ssl.truststore.type", "PEM", "ssl.truststore.location", certtest.File(t, ca.CertificatePEM))
	c := b.Dial().WithTLS(ca.Client(ca.Issue(t, "alice")))
	for _, key := range []string{"ssl.client.auth", "listener.name.ssl.ssl.client.auth", "listener.name.SSL.ssl.client.auth"} {
		got := c.IncrementalAlter(kafkatest.BrokerResource, "0", false, kafkatest.Set(key, "none"))
		if !strings.Contains(got, "without a certificate") {
			t.Errorf("%s: got %q", key, got)
		}
	}
}

func TestDynamicClientCertificates(t *testing.T) {
	t.Parallel()
	const key = "listener.name.ssl.ssl.client.auth"
	ca, dir := certtest.NewAuthority(t, "ca"), t.TempDir()
	file := []string{"listeners", "SSL://127.0.0.1:0",
		"ssl.keystore.type", "PEM", "ssl.keystore.location", certtest.File(t, ca.Issue(t, "broker").KeyStore()),
		"ssl.truststore.type", "PEM", "ssl.truststore.location", certtest.File(t, ca.CertificatePEM)}
	alice := ca.Client(ca.Issue(t, "alice"))
	b := brokertest.Start(t, dir, file...)
	b.Dial().WithTLS(alice).MustAlter(kafkatest.BrokerResource, "0", kafkatest.Set(key, "required"))
	b.Stop()

	// Both checks see the dynamic setting, and both refuse what a start refuses.
	for want, settings := range map[string][]string{"": file, "lack encryption": nil} {
		values := map[string]string{"log.dirs": dir}
		for pair := range slices.Chunk(settings, 2) {
			values[pair[0]] = pair[1]
		}
		tools := broker.MetadataTools{Layers: []config.Layer{{Values: values}}}
		for _, errs := range [][]string{tools.CheckConfig(t.Context()).Errors, tools.CheckSecurity(t.Context()).Errors} {
			if got := strings.Join(errs, "\n"); !strings.Contains(got, want) || (want == "" && got != "") {
				t.Errorf("got %q, want %q", got, want)
			}
		}
	}

	b = brokertest.Start(t, dir, file...)
	c := b.Dial().WithTLS(alice)
	if got := c.AlterConfigs(kafkatest.BrokerResource, "0", false); !strings.Contains(got, "leaves out") {
		t.Errorf("a request that forgets the setting got %q", got)
	}
	c.MustAlter(kafkatest.BrokerResource, "0", kafkatest.Delete(key))
	b.Stop()
	brokertest.Start(t, dir, file...).Dial().WithTLS(ca.Client(nil)).Brokers()
}

func TestRegistrationHasTheProtocols(t *testing.T) {
	t.Parallel()
	zk := brokertest.NewZooKeeper(t)
	file := append(brokertest.WithUsers("alice"), "listeners", plaintext+","+saslPlaintext)
	b := brokertest.NewMember(t, zk.Session(), broker.Config{}, t.TempDir(), file...).MustStart()
	_, before, _ := b.Tree().Get(t.Context(), meta.BrokerPath(b.NodeID()))
	b.Dial().MustAlter(kafkatest.BrokerResource, "", kafkatest.Set("max.connections", "100"))
	data, version, err := b.Tree().Get(t.Context(), meta.BrokerPath(b.NodeID()))
	if err != nil || !strings.Contains(string(data), `"SASL_PLAINTEXT":"SASL_PLAINTEXT"`) {
		t.Errorf("got %s, %v", data, err)
	}
	if version != before {
		t.Error("the registration was rewritten, although no address has changed")
	}
}

func TestOpenListenerIsReported(t *testing.T) {
	t.Parallel()
	log := new(kafkatest.LogBuffer)
	b := brokertest.New(t, broker.Config{Logger: slog.New(slog.NewTextHandler(log, nil))}, t.TempDir(),
		append(brokertest.WithUsers("alice"), "listeners", plaintext+",OPEN://:0,SASL_PLAINTEXT://:0",
			protocolMapKey, "PLAINTEXT:PLAINTEXT,OPEN:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT",
			"gregor.metrics.listener", "127.0.0.1:0")...).MustStart()
	if n := strings.Count(log.String(), "listener without authentication"); n != 1 {
		t.Errorf("got %d warnings, want 1:\n%s", n, log)
	}
	page := b.Scrape()
	for _, want := range []string{`"OPEN"} 1`, `"PLAINTEXT"} 0`, `"SASL_PLAINTEXT"} 0`} {
		if !strings.Contains(page, "gregor_listener_unauthenticated{listener="+want) {
			t.Errorf("the metrics lack %s", want)
		}
	}
}

func TestListenerOfUnknownProtocolIsNotReplacedByAnOpenOne(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := append(brokertest.WithUsers("alice"), "listeners", plaintext, "sasl.enabled.mechanisms", "SCRAM-SHA-256")
	b := brokertest.Start(t, dir, append(file, protocolMapKey, "PLAINTEXT:PLAINTEXT,SECURE:SASL_PLAINTEXT")...)
	b.Dial().MustAlter(kafkatest.BrokerResource, "0", kafkatest.Set("listeners", "SECURE://127.0.0.1:0"))
	b.Stop()
	err := brokertest.New(t, broker.Config{}, dir, file...).Start(t.Context())
	if err == nil || !strings.Contains(err.Error(), protocolMapKey) {
		t.Fatalf("got %v, want an error that names the map", err)
	}
}

func TestMistakeOfAToolDoesNotOpenARunningBroker(t *testing.T) {
	t.Parallel()
	b, _ := addSASL(t, t.TempDir(), saslPlaintext)
	for _, keys := range []map[string]string{
		{"listeners": saslPlaintext + ",TYPO://127.0.0.1:0"},
		{"listeners": saslPlaintext + ",SASL_PLAINTEXT://127.0.0.1:1"},
	} {
		b.StoreConfig("/config/brokers/0", keys)
		brokertest.Must(t, brokertest.Part[*dynconfig.Manager](b).RefreshAll(t.Context()))
		if got := b.Settings().Listeners; len(got) != 1 || got[0].String() != saslPlaintext {
			t.Fatalf("%v: the listeners are %v", keys, got)
		}
	}
}
