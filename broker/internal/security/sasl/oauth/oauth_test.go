package oauth

import (
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"gregor/internal/login/oauthclient"
)

// provider is an identity provider with a clock that the test moves.
type provider struct {
	t        *testing.T
	endpoint oauthclient.Endpoint
	document atomic.Value // string; empty for an outage
	requests atomic.Int32
	time     time.Time
}

func newProvider(t *testing.T) *provider {
	p := &provider{t: t, time: time.Unix(1e9, 0)}
	p.publish("one")
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		p.requests.Add(1)
		user, password, _ := r.BasicAuth()
		document := p.document.Load().(string)
		if document == "" || r.Method == http.MethodPost && user+password+r.FormValue("grant_type") != "idsecretclient_credentials" {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		fmt.Fprint(w, document)
	}))
	t.Cleanup(server.Close)
	p.endpoint, _ = oauthclient.NewEndpoint(server.URL, nil)
	return p
}

func (p *provider) now() time.Time { return p.time }

func keyOf(id string) ed25519.PrivateKey { return ed25519.NewKeyFromSeed(fmt.Appendf(nil, "%32s", id)) }

func keySetOf(id string) string {
	return fmt.Sprintf(`{"keys":[{"kty":"new"},{"kty":"oct","kid":"shared","k":"c2hhcmVk"},`+
		`{"kty":"OKP","crv":"Ed25519","kid":%q,"x":%q}]}`,
		id, base64.RawURLEncoding.EncodeToString(keyOf(id).Public().(ed25519.PublicKey)))
}

func (p *provider) publish(id string) { p.document.Store(keySetOf(id)) }

// token returns a valid token with some claims changed, or with nil removed.
func (p *provider) token(method jwt.SigningMethod, id string, key any, changes jwt.MapClaims) string {
	claims := jwt.MapClaims{"sub": "alice", "aud": "kafka", "iss": "us", "iat": p.time.Unix(), "exp": p.time.Unix() + 100}
	for name, value := range changes {
		if claims[name] = value; value == nil {
			delete(claims, name)
		}
	}
	token := jwt.NewWithClaims(method, claims)
	token.Header["kid"] = id
	text, err := token.SignedString(key)
	if err != nil {
		p.t.Fatal(err)
	}
	return text
}

func (p *provider) signed(id string, changes jwt.MapClaims) string {
	return p.token(jwt.SigningMethodEdDSA, id, keyOf(id), changes)
}

func (p *provider) validator() (Signed, error) {
	schedule := Schedule{Refresh: time.Hour, Backoff: time.Second, MaxBackoff: 10 * time.Second}
	keys, err := FetchKeys(p.t.Context(), p.endpoint, schedule, p.now, slog.New(slog.DiscardHandler))
	return Signed{Rules{"sub", 30 * time.Second, p.now}, keys, []string{"other", "kafka"}, "us"}, err
}

func TestSignedTokens(t *testing.T) {
	p := newProvider(t)
	v, err := p.validator()
	if err != nil {
		t.Fatal(err)
	}
	now := p.time.Unix()
	for token, want := range map[string]string{
		p.signed("one", nil):                            "{alice ",
		p.signed("one", jwt.MapClaims{"exp": now - 20}): "{alice ",
		p.signed("one", jwt.MapClaims{"exp": now - 40}): "expired",
		p.signed("one", jwt.MapClaims{"exp": nil}):      "exp claim is required",
		p.signed("one", jwt.MapClaims{"iat": nil}):      "no claim iat",
		p.signed("one", jwt.MapClaims{"nbf": now + 40}): "not valid yet",
		p.signed("one", jwt.MapClaims{"aud": "web"}):    "audience",
		p.signed("one", jwt.MapClaims{"aud": nil}):      "aud claim is required",
		p.signed("one", jwt.MapClaims{"iss": "them"}):   "issuer",
		p.signed("one", jwt.MapClaims{"sub": 7}):        "its claims are aud exp iat iss sub",
		p.signed("two", nil):                            "no usable key",

		p.token(jwt.SigningMethodEdDSA, "one", keyOf("two"), nil):                    "signature is invalid",
		p.token(jwt.SigningMethodNone, "one", jwt.UnsafeAllowNoneSignatureType, nil): "method none is invalid",
		p.token(jwt.SigningMethodHS256, "shared", []byte("shared"), nil):             "method HS256 is invalid",

		"opaque":                            "not a JWT",
		strings.Repeat("a", MaxTokenSize+1): "longer than",
	} {
		if got := fmt.Sprint(v.Validate(t.Context(), token)); !strings.Contains(got, want) || strings.Contains(got, token) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestKeysAreFetchedAgainAtALimitedRate(t *testing.T) {
	p := newProvider(t)
	v, _ := p.validator()
	for i, step := range []struct {
		wait      time.Duration
		published string // "" is an outage
		key       string
		valid     bool
		requests  int32
	}{
		{0, "two", "two", true, 2},
		{0, "two", "one", false, 2},
		{9 * time.Second, "three", "three", false, 2},
		{time.Second, "three", "three", true, 3},
		{time.Hour, "", "three", true, 4},
		{time.Second, "", "three", true, 5},
		{time.Second, "", "four", false, 5},
		{time.Second, "four", "three", false, 6},
	} {
		p.time = p.time.Add(step.wait)
		if p.publish(step.published); step.published == "" {
			p.document.Store("")
		}
		for range 3 {
			if _, err := v.Validate(t.Context(), p.signed(step.key, nil)); (err == nil) != step.valid {
				t.Errorf("step %d: %v", i, err)
			}
		}
		if got := p.requests.Load(); got != step.requests {
			t.Errorf("step %d: %d requests, want %d", i, got, step.requests)
		}
	}
}

func TestUnusableKeySets(t *testing.T) {
	p := newProvider(t)
	for document, want := range map[string]string{
		"":       "503",
		"SECRET": "not a key set",
		strings.Repeat(" ", oauthclient.MaxDocumentSize+1): "larger than",

		`{"keys":[{"kty":"RSA","n":"AQAB","e":"AQAB"}]}`:      "no signature key",
		`{"keys":[` + strings.Repeat("{},", maxKeys) + "{}]}": "more than 100 keys",
	} {
		p.document.Store(document)
		if _, err := p.validator(); !strings.Contains(fmt.Sprint(err), want) || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestSourceKeepsItsToken(t *testing.T) {
	p := newProvider(t)
	token := p.signed("one", nil)
	p.document.Store(`{"access_token":"` + token + `"}`)
	source := &oauthclient.Source{Endpoint: p.endpoint, ClientID: "id", ClientSecret: "secret", Now: p.now}
	for i, step := range []struct {
		wait     time.Duration
		want     string
		requests int32
	}{{0, token, 1}, {79 * time.Second, token, 1}, {time.Second, token, 2}, {20 * time.Second, "", 3}, {0, "", 3}} {
		p.time = p.time.Add(step.wait)
		got, err := source.Token(t.Context())
		if got != step.want || (err == nil) != (got != "") || p.requests.Load() != step.requests {
			t.Errorf("step %d: %q, %v after %d requests", i, got, err, p.requests.Load())
		}
		p.document.Store("")
	}
}

func FuzzParseKeys(f *testing.F) {
	f.Add([]byte(keySetOf("one")))
	f.Fuzz(func(t *testing.T, document []byte) { _, _ = parseKeys(document) })
}

func TestRefreshFailsUntilTheProviderIsBack(t *testing.T) {
	p := newProvider(t)
	v, err := p.validator()
	if err != nil {
		t.Fatal(err)
	}
	for i, step := range []struct {
		after    time.Duration
		document string
		fails    bool
		requests int32
	}{{time.Minute, "", false, 1}, {time.Hour, "", true, 2}, {0, "", true, 2}, {time.Minute, keySetOf("two"), false, 3}} {
		p.time = p.time.Add(step.after)
		p.document.Store(step.document)
		if err := v.Keys.Refresh(t.Context()); (err != nil) != step.fails || p.requests.Load() != step.requests {
			t.Errorf("step %d: got %v after %d requests", i, err, p.requests.Load())
		}
	}
}
