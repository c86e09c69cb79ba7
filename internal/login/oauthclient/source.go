package oauthclient

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"gregor/internal/login/lockout"
)

// sourceBackoff is how long a Source repeats an error before it asks the provider again.
const sourceBackoff = time.Second

// Source gets tokens with the client credentials grant (RFC 6749), or from a file that another
// program renews. It is safe for concurrent use.
type Source struct {
	Endpoint                      Endpoint
	ClientID, ClientSecret, Scope string
	// Grant, if it is set, returns the form of a request that proves the client's identity without ClientSecret.
	Grant func() (url.Values, error)
	Now   func() time.Time

	guard lockout.Guard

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
		return "", fmt.Errorf("getting a token from %s: %w", s.Endpoint, s.err)
	}
	return s.token, nil
}

func (s *Source) request(ctx context.Context) (token string, expires time.Time, err error) {
	form := url.Values{"grant_type": {"client_credentials"}}
	if s.Grant != nil {
		if form, err = s.Grant(); err != nil {
			return "", expires, err
		}
	}
	var body []byte
	err = s.guard.Try(ctx, lockout.Login{Policy: lockout.Remote}, func() (refusals int, err error) {
		body, err = s.Endpoint.read(ctx, func(req *http.Request) { s.askForToken(req, form) })
		if isRefusal(err) {
			refusals = 1
		}
		return refusals, err
	})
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

func (s *Source) askForToken(req *http.Request, form url.Values) {
	if s.Scope != "" {
		form.Set("scope", s.Scope)
	}
	body := form.Encode()
	req.Method, req.Body, req.ContentLength = http.MethodPost, io.NopCloser(strings.NewReader(body)), int64(len(body))
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if s.Grant == nil {
		req.SetBasicAuth(s.ClientID, s.ClientSecret)
	}
}

// UnsecuredClaims returns the claims that the options of Kafka's login module give a token without a signature.
func UnsecuredClaims(options map[string]string) map[string]any {
	claims := map[string]any{}
	for option, value := range options {
		if name, ok := strings.CutPrefix(option, "unsecuredLoginStringClaim_"); ok {
			claims[name] = value
		} else if name, ok := strings.CutPrefix(option, "unsecuredLoginListClaim_"); ok && value != "" {
			claims[name] = strings.Split(value[1:], value[:1]) // the first character is the separator
		} else if name, ok := strings.CutPrefix(option, "unsecuredLoginNumberClaim_"); ok {
			claims[name], _ = strconv.ParseFloat(value, 64)
		}
	}
	return claims
}

// UnsecuredToken returns a token without a signature that is valid from now on.
func UnsecuredToken(claims map[string]any, now time.Time, lifetime time.Duration) (string, error) {
	all := jwt.MapClaims{}
	maps.Copy(all, claims)
	all["iat"], all["exp"] = now.Unix(), now.Add(lifetime).Unix()
	return jwt.NewWithClaims(jwt.SigningMethodNone, all).SignedString(jwt.UnsafeAllowNoneSignatureType)
}
