package oauth

import (
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"
)

func TestNoKeyIsDroppedInSilence(t *testing.T) {
	jwk := func(id, owner, more string) string {
		return fmt.Sprintf(`{"kty":"OKP","crv":"Ed25519","kid":%q,"x":%q%s}`,
			id, base64.StdEncoding.EncodeToString(keyOf(owner).Public().(ed25519.PublicKey)), more)
	}
	p := newProvider(t)
	p.document.Store("\ufeff" + `{"keys":[` + strings.Join([]string{
		jwk("certified", "certified", `,"x5c":["not a certificate"],"x5t":7,"key_ops":"verify"`),
		jwk("twice", "another", ""), jwk("twice", "twice", ""),
		jwk("encrypts", "encrypts", `,"use":"enc"`),
		jwk("other algorithm", "other algorithm", `,"alg":"RS256"`),
		`{"kty":"RSA","kid":"short","n":"AQAB","e":"AQAB"}`, `{"kty":"new","kid":"new"}`,
		`{"kty":"AKP","kid":"quantum","alg":"ML-DSA-44","pub":"AQAB"}`,
	}, ",") + "]}")
	var log strings.Builder
	keys, err := FetchKeys(t.Context(), p.endpoint, Schedule{}, p.now, slog.New(slog.NewTextHandler(&log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	v := Signed{Rules: Rules{NameClaim: "sub", Now: p.now}, Keys: keys}
	for id, want := range map[string]string{
		"certified":       "{alice ",
		"twice":           "{alice ",
		"encrypts":        `skipped: its use is not "sig"`,
		"other algorithm": `key is for "RS256"`,
		"quantum":         "its type AKP is not supported",
		"short":           "skipped: it has 17 bits",
		"new":             `unsupported key: key type "new"`,
	} {
		p.time = p.time.Add(time.Second) // so that each login fetches the keys again
		if got := fmt.Sprint(v.Validate(t.Context(), p.signed(id, nil))); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", id, got, want)
		}
	}
	if got := log.String(); strings.Count(got, "\n") != 3 || !strings.Contains(got, "kid=short") || !strings.Contains(got, "kid=new") {
		t.Errorf("want one warning each for the keys short, new and quantum, got:\n%s", got)
	}
}
