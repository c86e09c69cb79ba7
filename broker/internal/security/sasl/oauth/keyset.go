package oauth

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/MicahParks/jwkset"
	"github.com/golang-jwt/jwt/v5"

	"gregor/internal/files/textfile"
)

const (
	// maxKeys bounds the work for a token without a key id, which is tried with each key.
	maxKeys    = 100
	minRSABits = 2048
)

var errUnknownKey = errors.New("the identity provider has no usable key with the token's key id")

// keySet is one version of the provider's document. It does not change once it is in use.
type keySet struct {
	usable  []publicKey
	skipped []skippedKey
	fetched time.Time
}

type publicKey struct {
	id, algorithm string // either may be empty
	key           jwt.VerificationKey
}

type skippedKey struct {
	id, reason string
	expected   bool // it is published for another purpose, so it deserves no warning
}

// keyMembers are the members of a JWK that verify a signature. Certificates and thumbprints are left out: they add
// nothing to a key from a trusted address, and some providers' do not parse.
type keyMembers struct{ Kid, Kty, Use, Alg, Crv, N, E, X, Y string }

// parseKeys skips the keys that it cannot use, as RFC 7517 asks.
func parseKeys(document []byte) (*keySet, error) {
	var published struct{ Keys []json.RawMessage }
	if json.Unmarshal(textfile.TrimMark(document), &published) != nil || published.Keys == nil {
		return nil, errors.New(`the document is not a key set of the form {"keys":[...]}; ` +
			"use the jwks_uri of the provider's OpenID configuration")
	}
	if len(published.Keys) > maxKeys {
		return nil, fmt.Errorf("the key set has more than %d keys", maxKeys)
	}
	set := &keySet{}
	for _, raw := range published.Keys {
		var m keyMembers
		if json.Unmarshal(raw, &m) != nil {
			set.skipped = append(set.skipped, skippedKey{m.Kid, "it is not a JWK whose members are strings", false})
		} else if m.Use != "" && m.Use != string(jwkset.UseSig) {
			set.skipped = append(set.skipped, skippedKey{m.Kid, `its use is not "sig"`, m.Use == string(jwkset.UseEnc)})
		} else if key, err := m.parse(); err != nil {
			set.skipped = append(set.skipped, skippedKey{m.Kid, fmt.Sprintf("%.200s", err), false})
		} else {
			set.usable = append(set.usable, publicKey{m.Kid, m.Alg, key})
		}
	}
	if len(set.usable) > 0 {
		return set, nil
	}
	err := fmt.Errorf("the key set has no signature key of type EC, Ed25519, or RSA with %d bits or more", minRSABits)
	if len(set.skipped) > 0 {
		err = fmt.Errorf("%w; its first key is skipped: %s", err, set.skipped[0].reason)
	}
	return nil, err
}

func (m keyMembers) parse() (jwt.VerificationKey, error) {
	// Kafka also takes numbers in plain base64, and with line breaks.
	number := strings.NewReplacer("+", "-", "/", "_", "=", "", " ", "", "\r", "", "\n", "").Replace
	switch jwkset.Kty(m.Kty) {
	case jwkset.KtyOct:
		return nil, errors.New("it is a shared secret, and not a public key")
	case jwkset.KtyAKP:
		return nil, errors.New("its type AKP is not supported")
	}
	key, err := jwkset.NewJWKFromMarshal(jwkset.JWKMarshal{
		KTY: jwkset.Kty(m.Kty), CRV: jwkset.Crv(m.Crv), N: number(m.N), E: number(m.E), X: number(m.X), Y: number(m.Y),
	}, jwkset.JWKReadOptions{Validate: jwkset.JWKValidateOptions{SkipAll: true}})
	if err != nil {
		return nil, err
	}
	switch public := key.Key().(type) {
	case *rsa.PublicKey:
		if bits := public.N.BitLen(); bits < minRSABits {
			return nil, fmt.Errorf("it has %d bits, and an RSA key needs %d", bits, minRSABits)
		}
		return public, nil
	case *ecdsa.PublicKey, ed25519.PublicKey:
		return public, nil
	}
	return nil, errors.New("its curve cannot verify signatures")
}

// find returns the keys that may have signed a token. Several keys can have the same id (RFC 7517, section 4.5).
func (s *keySet) find(token *jwt.Token) (found jwt.VerificationKeySet, err error) {
	id, hasID := token.Header["kid"]
	err = errUnknownKey
	for _, k := range s.skipped {
		if id == any(k.id) {
			err = fmt.Errorf("%w; that key is skipped: %s", errUnknownKey, k.reason)
		}
	}
	for _, k := range s.usable {
		switch {
		case hasID && id != any(k.id):
		case k.algorithm != "" && k.algorithm != token.Method.Alg():
			err = fmt.Errorf("the token is signed with %s, but the identity provider's key is for %.20q",
				token.Method.Alg(), k.algorithm)
		default:
			found.Keys = append(found.Keys, k.key)
		}
	}
	if len(found.Keys) > 0 {
		return found, nil
	}
	return found, err
}
