package oauth

import (
	"context"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/MicahParks/jwkset"
	"github.com/MicahParks/keyfunc/v3"
	"github.com/golang-jwt/jwt/v5"

	"gregor/internal/oauthclient"
)

const (
	// maxKeys bounds the work for a token without a key id, which is tried with each key.
	maxKeys    = 100
	minRSABits = 2048
	// minBackoff limits the rate of fetches, whatever the settings say.
	minBackoff = 100 * time.Millisecond
)

// Schedule says when keys are fetched again.
type Schedule struct {
	// Refresh is how long keys are used before a login fetches them again.
	Refresh time.Duration
	// Backoff is the pause after a failed fetch. It doubles up to MaxBackoff, which is also the pause after a fetch
	// that has succeeded: anyone who can connect can name an unknown key.
	Backoff, MaxBackoff time.Duration
}

// Keys are the public keys of an identity provider (a JWKS, RFC 7517). They are safe for concurrent use.
type Keys struct {
	endpoint oauthclient.Endpoint
	schedule Schedule
	now      func() time.Time
	logger   *slog.Logger
	current  atomic.Pointer[keySet]

	fetching  sync.Mutex
	notBefore time.Time     // of the next fetch
	backoff   time.Duration // 0 unless the last fetch has failed
}

type keySet struct {
	keyfunc.Keyfunc
	fetched time.Time
}

// FetchKeys reads the keys for the first time.
func FetchKeys(ctx context.Context, e oauthclient.Endpoint, s Schedule, now func() time.Time, logger *slog.Logger) (*Keys, error) {
	k := &Keys{endpoint: e, schedule: s, now: now, logger: logger}
	if err := k.fetch(ctx); err != nil {
		return nil, err
	}
	return k, nil
}

var errUnknownKey = errors.New("the identity provider has no usable key with the token's key id")

// find returns the key, or the keys, that may have signed a token.
func (k *Keys) find(ctx context.Context, token *jwt.Token) (any, error) {
	if k.now().Sub(k.current.Load().fetched) >= k.schedule.Refresh && k.fetching.TryLock() {
		k.refresh(ctx)
		k.fetching.Unlock()
	}
	key, err := k.current.Load().Keyfunc.Keyfunc(token)
	if errors.Is(err, jwkset.ErrKeyNotFound) {
		k.fetching.Lock()
		k.refresh(ctx)
		k.fetching.Unlock()
		key, err = k.current.Load().Keyfunc.Keyfunc(token)
	}
	if errors.Is(err, jwkset.ErrKeyNotFound) {
		return nil, errUnknownKey
	}
	return key, err
}

// refresh fetches the keys unless it is too early. The caller holds k.fetching.
func (k *Keys) refresh(ctx context.Context) {
	if k.now().Before(k.notBefore) {
		return
	}
	pause := k.schedule.MaxBackoff
	if err := k.fetch(ctx); err == nil {
		k.backoff = 0
	} else {
		k.backoff = min(max(2*k.backoff, k.schedule.Backoff, minBackoff), k.schedule.MaxBackoff)
		pause = k.backoff
		k.logger.Warn("cannot fetch the keys of the identity provider; the earlier ones stay in use",
			"url", k.endpoint.String(), "error", err)
	}
	k.notBefore = k.now().Add(max(pause, minBackoff))
}

func (k *Keys) fetch(ctx context.Context) error {
	document, err := k.endpoint.Read(ctx)
	if err != nil {
		return err
	}
	keys, err := parseKeys(ctx, document)
	if err == nil {
		k.current.Store(&keySet{keys, k.now()})
	}
	return err
}

// parseKeys skips the keys that it cannot use, as RFC 7517 asks: providers also publish keys for other purposes.
func parseKeys(ctx context.Context, document []byte) (keyfunc.Keyfunc, error) {
	var set struct{ Keys []json.RawMessage }
	if json.Unmarshal(document, &set) != nil || set.Keys == nil {
		return nil, errors.New(`the document is not a key set of the form {"keys":[...]}; ` +
			"use the jwks_uri of the provider's OpenID configuration")
	}
	if len(set.Keys) > maxKeys {
		return nil, fmt.Errorf("the key set has more than %d keys", maxKeys)
	}
	storage, usable := jwkset.NewMemoryStorage(), 0
	for _, raw := range set.Keys {
		// The checks that are skipped compare the key with its own metadata, and some providers fail them.
		key, err := jwkset.NewJWKFromRawJSON(raw, jwkset.JWKMarshalOptions{}, jwkset.JWKValidateOptions{SkipAll: true})
		if err != nil || !verifiesSignatures(key) {
			continue
		}
		if err := storage.KeyWrite(ctx, key); err != nil {
			return nil, err
		}
		usable++
	}
	if usable == 0 {
		return nil, fmt.Errorf("the key set has no signature key of type EC, Ed25519, or RSA with %d bits or more",
			minRSABits)
	}
	return keyfunc.New(keyfunc.Options{Storage: storage})
}

func verifiesSignatures(key jwkset.JWK) bool {
	if use := key.Marshal().USE; use != "" && use != jwkset.UseSig {
		return false
	}
	switch public := key.Key().(type) {
	case *rsa.PublicKey:
		return public.N.BitLen() >= minRSABits
	case *ecdsa.PublicKey, ed25519.PublicKey:
		return true
	}
	return false
}
