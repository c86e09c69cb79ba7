package security

import (
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math/big"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

const (
	issuer   = "test-provider"
	audience = "kafka"
)

// provider is an identity provider on loopback, with /keys and /token.
type provider struct {
	url string
	// tokens has the token that each client secret gets. That of wrongPassword is signed with an unpublished key, so
	// that it is the broker which refuses it.
	tokens map[string]string
}

func startProvider(t *testing.T, user, secret string) provider {
	t.Helper()
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	must(t, err)
	unpublished, err := rsa.GenerateKey(rand.Reader, 2048)
	must(t, err)
	tokens := map[string]string{secret: signToken(t, key, user), wrongPassword: signToken(t, unpublished, user)}
	reply := func(w http.ResponseWriter, body map[string]any) {
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(body)
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /keys", func(w http.ResponseWriter, _ *http.Request) {
		reply(w, map[string]any{"keys": []any{map[string]string{
			"kty": "RSA", "use": "sig", "alg": "RS256", "kid": "first",
			"n": base64URL(key.N.Bytes()), "e": base64URL(big.NewInt(int64(key.E)).Bytes()),
		}}})
	})
	mux.HandleFunc("POST /token", func(w http.ResponseWriter, r *http.Request) {
		id, secret, _ := r.BasicAuth()
		if id != user || tokens[secret] == "" {
			http.Error(w, `{"error":"invalid_client"}`, http.StatusUnauthorized)
			return
		}
		reply(w, map[string]any{"access_token": tokens[secret], "token_type": "Bearer", "expires_in": 3600})
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return provider{server.URL, tokens}
}

func signToken(t *testing.T, key *rsa.PrivateKey, user string) string {
	t.Helper()
	now := time.Now().Unix()
	claims := fmt.Appendf(nil, `{"sub":%q,"iss":%q,"aud":%q,"iat":%d,"exp":%d}`, user, issuer, audience, now, now+3600)
	text := base64URL([]byte(`{"alg":"RS256","typ":"JWT","kid":"first"}`)) + "." + base64URL(claims)
	digest := sha256.Sum256([]byte(text))
	signature, err := rsa.SignPKCS1v15(nil, key, crypto.SHA256, digest[:])
	must(t, err)
	return text + "." + base64URL(signature)
}

func base64URL(data []byte) string { return base64.RawURLEncoding.EncodeToString(data) }
