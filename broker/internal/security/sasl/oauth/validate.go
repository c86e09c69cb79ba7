package oauth

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// MaxTokenSize is the length of the longest token. Real ones with many groups reach about 16 KiB.
const MaxTokenSize = 64 << 10

// ErrScope is a valid token that lacks a required scope.
var ErrScope = errors.New("token lacks the required scope")

// Bearer is whom a valid token names, and until when.
type Bearer struct {
	Name    string
	Expires time.Time
}

// Rules are the checks that all tokens have in common.
type Rules struct {
	// NameClaim is the claim that has the user's name.
	NameClaim string
	// Skew is how far the provider's clock may differ from Now.
	Skew time.Duration
	Now  func() time.Time
}

// parse checks the signature, the times and the name of a token. Its errors do not quote the token.
func (r Rules) parse(token string, key jwt.Keyfunc, options ...jwt.ParserOption) (Bearer, jwt.MapClaims, error) {
	if len(token) > MaxTokenSize {
		return Bearer{}, nil, fmt.Errorf("token is longer than %d bytes", MaxTokenSize)
	}
	options = append(options, jwt.WithExpirationRequired(), jwt.WithIssuedAt(), jwt.WithLeeway(r.Skew),
		jwt.WithTimeFunc(r.Now), jwt.WithPaddingAllowed())
	claims := jwt.MapClaims{}
	if _, err := jwt.ParseWithClaims(token, claims, key, options...); errors.Is(err, jwt.ErrTokenMalformed) {
		return Bearer{}, nil, errors.New("token is not a JWT")
	} else if err != nil {
		return Bearer{}, nil, err
	}
	name, _ := claims[r.NameClaim].(string)
	if strings.TrimSpace(name) == "" {
		return Bearer{}, nil, fmt.Errorf("token has no user name in its claim %s; its claims are %s",
			r.NameClaim, strings.Join(slices.Sorted(maps.Keys(claims)), " "))
	}
	expires, _ := claims.GetExpirationTime() // the parser has checked it
	return Bearer{Name: strings.TrimSpace(name), Expires: expires.Time}, claims, nil
}

// Signed accepts the tokens that an identity provider has signed.
type Signed struct {
	Rules
	Keys *Keys
	// Audiences, of which the token must name one, and Issuer are not checked if they are empty.
	Audiences []string
	Issuer    string
}

// Validate checks a token. It may have to fetch the keys, which ends with ctx.
func (s Signed) Validate(ctx context.Context, token string) (Bearer, error) {
	// Neither "none" nor HMAC, for which the public key would be the secret.
	methods := []string{"RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA"}
	key := func(t *jwt.Token) (any, error) { return s.Keys.find(ctx, t) }
	bearer, claims, err := s.parse(token, key,
		jwt.WithValidMethods(methods), jwt.WithAudience(s.Audiences...), jwt.WithIssuer(s.Issuer))
	if err != nil {
		return Bearer{}, err
	}
	if issued, _ := claims.GetIssuedAt(); issued == nil {
		return Bearer{}, errors.New("token has no claim iat")
	}
	return bearer, nil
}

// Unsecured accepts tokens without a signature, with which anyone can claim to be anyone. It is for tests.
type Unsecured struct {
	Rules
	// The token's ScopeClaim must have all of Scopes.
	ScopeClaim string
	Scopes     []string
}

// Validate checks a token.
func (u Unsecured) Validate(_ context.Context, token string) (Bearer, error) {
	noKey := func(*jwt.Token) (any, error) { return jwt.UnsafeAllowNoneSignatureType, nil }
	bearer, claims, err := u.parse(token, noKey, jwt.WithValidMethods([]string{"none"}))
	if err != nil {
		return Bearer{}, err
	}
	granted, _ := claims[u.ScopeClaim].([]any)
	if text, ok := claims[u.ScopeClaim].(string); ok {
		for scope := range strings.FieldsSeq(text) {
			granted = append(granted, scope)
		}
	}
	for _, scope := range u.Scopes {
		if !slices.Contains(granted, any(scope)) {
			return Bearer{}, fmt.Errorf("%w %s", ErrScope, scope)
		}
	}
	return bearer, nil
}
