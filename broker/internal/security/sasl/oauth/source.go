package oauth

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// sourceBackoff is how long a Source repeats an error before it asks the provider again.
const sourceBackoff = time.Second

// Source gets the broker's own tokens with the client credentials grant (RFC 6749), or from a file that another
// program renews. It is safe for concurrent use.
type Source struct {
	Endpoint                      Endpoint
	ClientID, ClientSecret, Scope string
	Now                           func() time.Time

	mu      sync.Mutex
	token   string
	expires time.Time
	err     error     // of the last request
	renew   time.Time // when to send the next request
}

// Token returns a token. It keeps one for four fifths of its life, and to its end while the provider fails.
func (s *Source) Token(ctx context.Context) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.Now().Before(s.renew) {
		token, expires, err := s.request(ctx)
		now := s.Now()
		s.err, s.renew = err, now.Add(sourceBackoff)
		if err == nil {
			s.token, s.expires = token, expires
			s.renew = now.Add(max(expires.Sub(now)/5*4, sourceBackoff))
		}
	}
	if s.err != nil && !s.Now().Before(s.expires) {
		return "", fmt.Errorf("getting a token from %s: %w", s.Endpoint.url.Redacted(), s.err)
	}
	return s.token, nil
}

func (s *Source) request(ctx context.Context) (token string, expires time.Time, err error) {
	body, err := s.Endpoint.read(ctx, s.askForToken)
	if err != nil {
		return "", expires, err
	}
	var response struct {
		AccessToken string `json:"access_token"`
	}
	if json.Unmarshal(body, &response) != nil {
		response.AccessToken = strings.TrimSpace(string(body)) // a file has only the token
	}
	var claims jwt.RegisteredClaims
	_, _, err = jwt.NewParser(jwt.WithPaddingAllowed()).ParseUnverified(response.AccessToken, &claims)
	if err != nil || claims.ExpiresAt == nil {
		return "", expires, errors.New("the access token is missing, or is not a JWT with the claim exp")
	}
	return response.AccessToken, claims.ExpiresAt.Time, nil
}

func (s *Source) askForToken(req *http.Request) {
	form := url.Values{"grant_type": {"client_credentials"}}
	if s.Scope != "" {
		form.Set("scope", s.Scope)
	}
	body := form.Encode()
	req.Method, req.Body, req.ContentLength = http.MethodPost, io.NopCloser(strings.NewReader(body)), int64(len(body))
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	req.SetBasicAuth(s.ClientID, s.ClientSecret)
}

// UnsecuredToken returns a token without a signature that is valid from now on.
func UnsecuredToken(claims map[string]any, now time.Time, lifetime time.Duration) (string, error) {
	all := jwt.MapClaims{}
	maps.Copy(all, claims)
	all["iat"], all["exp"] = now.Unix(), now.Add(lifetime).Unix()
	return jwt.NewWithClaims(jwt.SigningMethodNone, all).SignedString(jwt.UnsafeAllowNoneSignatureType)
}
