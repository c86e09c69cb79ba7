package sasl

import (
	"cmp"
	"crypto/ed25519"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"gregor/internal/config"
	"gregor/internal/login/jaas"
)

const (
	enable     = "sasl.enabled.mechanisms="
	plainLine  = "listener.name.a.plain.sasl.jaas.config=" + jaas.PlainModule + " required "
	bearerLine = "listener.name.a.oauthbearer.sasl.jaas.config=" + jaas.OAuthBearerModule + " required "
	everywhere = "listeners=A://:0"
)

// prepare configures the listener A, on loopback unless the settings say otherwise.
func prepare(t testing.TB, s *Set, settings ...string) error {
	t.Helper()
	layer, err := config.Settings("test", append([]string{
		"listeners=A://127.0.0.1:0", "listener.security.protocol.map=A:SASL_PLAINTEXT", "inter.broker.listener.name=A",
	}, settings...))
	conf, _, invalid := config.NewServer(layer)
	if err := cmp.Or(err, invalid); err != nil {
		t.Fatal(err)
	}
	commit, err := s.Prepare(conf)
	if err == nil {
		commit()
	}
	return err
}

func newSet(t testing.TB, settings ...string) *Set {
	t.Helper()
	s := NewSet(slog.New(slog.DiscardHandler), time.Now)
	if err := prepare(t, s, settings...); err != nil {
		t.Fatal(err)
	}
	return s
}

// login plays a client of franz-go against listener A. It returns the user, or the reason of the failure.
func login(t *testing.T, s *Set, client sasl.Mechanism) string {
	t.Helper()
	exchange, ok := s.Listener("A").Begin(client.Name())
	if !ok {
		return "not enabled"
	}
	session, token, err := client.Authenticate(t.Context(), "broker")
	for err == nil {
		response, id, refused := exchange.Step(token)
		if failure, ok := errors.AsType[*Error](refused); ok {
			return failure.Reason
		}
		if rejection := Rejection(exchange); rejection != nil {
			return rejection.Reason
		}
		if _, token, err = session.Challenge(response); err == nil && id != nil {
			return id.Name
		}
	}
	return "client: " + err.Error()
}

func loginAsBroker(t *testing.T, s *Set, mechanism string) string {
	t.Helper()
	client, err := s.Listener("A").Client(mechanism)
	if err != nil {
		return err.Error()
	}
	return login(t, s, client)
}

func password(user, password string) sasl.Mechanism {
	return plain.Auth{User: user, Pass: password}.AsMechanism()
}

func want(t *testing.T, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) || strings.Contains(got, "SECRET") {
		t.Errorf("got %s, want %s", got, want)
	}
}

func writeFile(t *testing.T, path, text string) string {
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestRefusals(t *testing.T) {
	file := fileKey + "=" + writeFile(t, filepath.Join(t.TempDir(), "jaas.conf"), "Client { M required a=SECRET; };")
	const keys, bearer = keysURLKey + "=file:/nonexistent", enable + "OAUTHBEARER"
	for text, settings := range map[string][]string{
		"Kafka's default GSSAPI":                {},
		"needs a login module for GSSAPI":       {enable + "SCRAM-SHA-256,GSSAPI"},
		"plain is not a SASL mechanism":         {enable + "plain"},
		"a.plain.sasl.jaas.config=: listener A": {enable + "PLAIN", "sasl.jaas.config=M required a=SECRET;"},
		"=[hidden] (test): at character 79":     {enable + "PLAIN", plainLine + "user_a=SECRET"},
		"login module M is not supported":       {enable + "PLAIN", "listener.name.a.plain.sasl.jaas.config=M required a=SECRET;"},
		"in the section a.KafkaServer":          {enable + "PLAIN", file},
		"no such file":                          {enable + "SCRAM-SHA-256", fileKey + "=/nonexistent"},
		"by other rules":                        {bearer, "listener.name.a.oauthbearer." + serverHandlerKey + "=my." + signedValidator},
		"replace Strimzi's options":             {bearer, serverHandlerKey + "=io.strimzi.kafka.oauth.server.Handler"},
		"anyone could be any user":              {bearer, everywhere},
		"checks signed tokens":                  {bearer, serverHandlerKey + "=" + kafkaPackage + "oauthbearer." + signedValidator},
		"tokens of any audience":                {bearer, keys},
		"tokens of any issuer":                  {bearer, keys, bearerPrefix + "expected.audience=a"},
		"cannot fetch":                          {bearer, keys, bearerPrefix + "expected.audience=a", bearerPrefix + "expected.issuer=i"},
	} {
		want(t, fmt.Sprint(prepare(t, NewSet(slog.New(slog.DiscardHandler), time.Now), settings...)), text)
	}
}

func TestWarningsAreLoggedOnce(t *testing.T) {
	var out strings.Builder
	s := NewSet(slog.New(slog.NewTextHandler(&out, nil)), time.Now)
	for range 2 {
		err := prepare(t, s, everywhere, enable+"PLAIN,SCRAM-SHA-256,OAUTHBEARER", unsecuredKey+"=true",
			plainLine+";", "sasl.jaas.config=SECRET",
			"listener.name.a.scram-sha-256.sasl.jaas.config="+jaas.SCRAMModule+" required user_a=SECRET;")
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, text := range []string{"without encryption", "defines no user", "no effect in a Scram", "is ignored", "as any user"} {
		if want(t, out.String(), text); strings.Count(out.String(), text) > 1 {
			t.Errorf("%q is logged twice", text)
		}
	}
}

func TestFileSectionsAndLines(t *testing.T) {
	path := filepath.Join(t.TempDir(), "jaas.conf")
	section := func(name, user string) string {
		return fmt.Sprintf("%s {\n%s required username=%s password=p user_%[3]s=p;\n};\n", name, jaas.PlainModule, user)
	}
	settings := []string{enable + "PLAIN", fileKey + "=" + writeFile(t, path, section("KafkaServer", "general"))}
	s := newSet(t, settings...)
	want(t, loginAsBroker(t, s, "PLAIN"), "general")
	want(t, loginAsBroker(t, s, "GSSAPI"), "set sasl.mechanism.inter.broker.protocol")

	writeFile(t, path, "KafkaServer {")
	want(t, fmt.Sprint(prepare(t, s, settings...)), path)
	want(t, login(t, s, password("general", "p")), "general")

	writeFile(t, path, section("KafkaServer", "general")+section("a.KafkaServer", "own"))
	want(t, fmt.Sprint(prepare(t, s, settings...)), "<nil>")
	want(t, loginAsBroker(t, s, "PLAIN"), "own")
	want(t, login(t, s, password("general", "p")), reasonUnknownUser)

	want(t, fmt.Sprint(prepare(t, s, append(settings, plainLine+"user_line=p;")...)), "<nil>")
	want(t, login(t, s, password("line", "p")), "line")
	want(t, loginAsBroker(t, s, "PLAIN"), `username="NAME"`)
	if !s.MayLogIn("line") || s.MayLogIn("own") {
		t.Error("MayLogIn does not follow the settings")
	}
}

func TestOneEntryDoesNotFailAFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "jaas.conf")
	text := `KafkaServer {
		com.sun.security.auth.module.Krb5LoginModule required keyTab="${user.home}/kafka.keytab";
		` + jaas.DigestModule + ` required user_zookeeper="p";
		` + jaas.PlainModule + ` required user_good="p" user_bad="${unknown}";
		` + jaas.PlainModule + ` required user_bad="p";
	};
	a.KafkaServer { };
	KafkaClient { com.example.Module required password="${unknown}"; };`
	settings := []string{enable + "PLAIN", fileKey + "=" + writeFile(t, path, text)}
	s := newSet(t, settings...)
	want(t, login(t, s, password("good", "p")), "good")
	for _, attempt := range [][2]string{{"bad", "${unknown}"}, {"bad", "p"}, {"zookeeper", "p"}} {
		want(t, login(t, s, password(attempt[0], attempt[1])), reasonUnknownUser)
	}
	warnings := fmt.Sprint(s.current.Load().warnings)
	want(t, warnings, "Krb5LoginModule is skipped")
	want(t, warnings, "this user cannot log in")

	writeFile(t, path, strings.Replace(text, "user_bad", "password", 1))
	want(t, fmt.Sprint(prepare(t, s, settings...)), "${...} is not replaced")
}

func TestUnsecuredTokens(t *testing.T) {
	const required = `unsecuredValidatorRequiredScope="read write" unsecuredLoginStringClaim_sub=admin `
	s := newSet(t, enable+"OAUTHBEARER", bearerLine+required+`unsecuredLoginListClaim_scope="|read|write";`)
	want(t, loginAsBroker(t, s, "OAUTHBEARER"), "admin")
	s = newSet(t, enable+"OAUTHBEARER", bearerLine+required+"unsecuredLoginStringClaim_scope=read;")
	want(t, loginAsBroker(t, s, "OAUTHBEARER"), "required scope write")
}

func TestIdentityProviderOverTLS(t *testing.T) {
	public, private, _ := ed25519.GenerateKey(nil)
	token, _ := jwt.NewWithClaims(jwt.SigningMethodEdDSA, jwt.MapClaims{
		"name": "broker", "aud": "kafka", "iat": time.Now().Unix(), "exp": time.Now().Add(time.Hour).Unix(),
	}).SignedString(private)
	provider := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"access_token":%q,"keys":[{"kty":"OKP","crv":"Ed25519","x":%q}]}`,
			token, base64.RawURLEncoding.EncodeToString(public))
	}))
	defer provider.Close()
	trust := writeFile(t, filepath.Join(t.TempDir(), "ca.pem"),
		string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: provider.Certificate().Raw})))
	settings := []string{
		enable + "OAUTHBEARER", keysURLKey + "=" + provider.URL, bearerPrefix + "token.endpoint.url=" + provider.URL,
		bearerPrefix + "expected.audience=kafka", bearerPrefix + "allow.unverified.issuer=true",
		"listener.name.a.oauthbearer." + bearerPrefix + "sub.claim.name=name",
		bearerLine + fmt.Sprintf("clientId=a clientSecret=SECRET ssl.truststore.location=%q;", trust),
	}
	s := newSet(t, settings...)
	want(t, loginAsBroker(t, s, "OAUTHBEARER"), "broker")

	unsecured, _ := newSet(t, enable+"OAUTHBEARER", bearerLine+"unsecuredLoginStringClaim_name=x;").Listener("A").Client("OAUTHBEARER")
	want(t, login(t, s, unsecured), "method none is invalid")

	provider.Close()
	want(t, fmt.Sprint(prepare(t, s, append(settings, "log.retention.ms=1")...)), "<nil>")
}

func TestSignaturesStayRequired(t *testing.T) {
	public, _, _ := ed25519.GenerateKey(nil)
	path := filepath.Join(t.TempDir(), "keys")
	keys := fmt.Sprintf(`{"keys":[{"kty":"OKP","crv":"Ed25519","x":%q}]}`, base64.RawURLEncoding.EncodeToString(public))
	if err := os.WriteFile(path, []byte(keys), 0o600); err != nil {
		t.Fatal(err)
	}
	s := newSet(t, enable+"OAUTHBEARER", keysURLKey+"=file:"+filepath.ToSlash(path),
		bearerPrefix+"expected.audience=a", bearerPrefix+"expected.issuer=i")
	want(t, fmt.Sprint(prepare(t, s, enable+"OAUTHBEARER")), "restart")
}

func TestOwnLoginSendsExtensionsOfBothKinds(t *testing.T) {
	const options = "unsecuredLoginStringClaim_sub=a extension_pool=p unsecuredLoginExtension_trace_id=t;"
	client, err := newSet(t, enable+"OAUTHBEARER", bearerLine+options).Listener("A").Client("OAUTHBEARER")
	if err != nil {
		t.Fatal(err)
	}
	_, first, err := client.Authenticate(t.Context(), "")
	if err != nil || !strings.Contains(string(first), "pool=p\x01trace_id=t") {
		t.Errorf("the first message is %q: %v", first, err)
	}
}
