package clientconfig

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"errors"
	"maps"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"gregor/internal/files/textfile"
	"gregor/internal/login/keystore"
)

const (
	assertionPrefix   = bearerPrefix + "assertion."
	assertionFileKey  = assertionPrefix + "file"
	signingKeyFileKey = assertionPrefix + "private.key.file"
	templateFileKey   = assertionPrefix + "template.file"

	maxAssertionFileSize = 1 << 20
)

// assertionGrant returns the form of a token request in which a signed JWT stands for the client's secret (RFC 7523).
// It returns nil if the file asks for no such request.
func (f file) assertionGrant(clientID string) (func() (url.Values, error), error) {
	isGrant := f.get(retrieverKey) == bearerPackage+"JwtBearerJwtRetriever"
	assertion := func() (string, error) { return f.readNamed(assertionFileKey) } // another program renews it
	switch {
	case f.get(assertionFileKey) != "":
	case f.get(signingKeyFileKey) != "":
		var err error
		if assertion, err = f.signedAssertions(); err != nil {
			return nil, err
		}
	case isGrant:
		return nil, f.errorf(retrieverKey, "needs an assertion; set %s or %s", assertionFileKey, signingKeyFileKey)
	default:
		return nil, nil
	}
	return func() (url.Values, error) {
		text, err := assertion()
		if isGrant {
			return url.Values{"grant_type": {"urn:ietf:params:oauth:grant-type:jwt-bearer"}, "assertion": {text}}, err
		}
		form := url.Values{
			"grant_type": {"client_credentials"}, "client_assertion": {text},
			"client_assertion_type": {"urn:ietf:params:oauth:client-assertion-type:jwt-bearer"},
		}
		if clientID != "" {
			form.Set("client_id", clientID)
		}
		return form, err
	}, nil
}

// readNamed returns the text of the file that a key names.
func (f file) readNamed(key string) (string, error) {
	text, err := textfile.ReadFile(f.get(key), maxAssertionFileSize)
	if err != nil {
		return "", f.errorf(key, "%w", err)
	}
	return strings.TrimSpace(text), nil
}

// assertionTemplate has the parts of an assertion that do not change.
type assertionTemplate struct{ Header, Payload map[string]any }

func (f file) signedAssertions() (func() (string, error), error) {
	algorithm := strings.ToUpper(cmp.Or(f.get(assertionPrefix+"algorithm"), "RS256"))
	if algorithm != "RS256" && algorithm != "ES256" {
		return nil, f.errorf(assertionPrefix+"algorithm", "must be RS256 or ES256")
	}
	key, keyErr := f.signingKey()
	template, templateErr := f.assertionTemplate()
	after, afterErr := f.seconds(assertionPrefix+"claim.exp.seconds", "300")
	before, beforeErr := f.seconds(assertionPrefix+"claim.nbf.seconds", "60")
	return func() (string, error) {
		now, claims := time.Now().Unix(), jwt.MapClaims{}
		token := jwt.NewWithClaims(jwt.GetSigningMethod(algorithm), claims)
		maps.Copy(token.Header, template.Header)
		maps.Copy(claims, template.Payload)
		token.Header["alg"] = algorithm
		claims["iat"], claims["exp"], claims["nbf"] = now, now+after, now-before
		if strings.EqualFold(f.get(assertionPrefix+"claim.jti.include"), "true") {
			claims["jti"] = rand.Text()
		}
		text, err := token.SignedString(key)
		if err != nil {
			return "", f.errorf(signingKeyFileKey, "cannot sign with %s (%w); check %salgorithm", algorithm, err, assertionPrefix)
		}
		return text, nil
	}, cmp.Or(keyErr, templateErr, afterErr, beforeErr)
}

func (f file) signingKey() (any, error) {
	if strings.Contains(f.get(signingKeyFileKey), "-----BEGIN") {
		return nil, f.errorf(signingKeyFileKey, "must be the path of a file, not the key itself")
	}
	const passwordKey = assertionPrefix + "private.key.passphrase"
	text, err := f.readNamed(signingKeyFileKey)
	if err != nil {
		return nil, err
	}
	key, err := keystore.ParsePrivateKey([]byte(text), f.get(passwordKey))
	switch {
	case errors.Is(err, keystore.ErrKeyPassword):
		return nil, f.errorf(passwordKey, "missing or wrong: %w", err)
	case err != nil:
		return nil, f.errorf(signingKeyFileKey, "%w", err)
	}
	return key, nil
}

// assertionTemplate returns the claims of the settings, and over them those of the template file.
func (f file) assertionTemplate() (assertionTemplate, error) {
	t := assertionTemplate{Payload: map[string]any{}}
	for _, claim := range []string{"aud", "iss", "sub"} {
		if value := f.get(assertionPrefix + "claim." + claim); value != "" {
			t.Payload[claim] = value
		}
	}
	if f.get(templateFileKey) == "" {
		return t, nil
	}
	text, err := f.readNamed(templateFileKey)
	if err == nil && json.Unmarshal([]byte(text), &t) != nil {
		err = f.errorf(templateFileKey, `must be JSON of the form {"header":{...},"payload":{...}}`)
	}
	return t, err
}

func (f file) seconds(key, byDefault string) (int64, error) {
	n, err := strconv.ParseUint(cmp.Or(f.get(key), byDefault), 10, 32)
	if err != nil {
		return 0, f.errorf(key, "must be a number of seconds")
	}
	return int64(n), nil
}
