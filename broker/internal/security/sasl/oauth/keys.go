package oauth

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"gregor/internal/limits/backoff"
	"gregor/internal/login/oauthclient"
)

// minBackoff limits the rate of fetches, whatever the settings say.
const minBackoff = 100 * time.Millisecond

// Schedule says when keys are fetched again.
type Schedule struct {
	// Refresh is how long keys are used before they are fetched again.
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
	notBefore time.Time // of the next fetch
	failure   error     // of the last fetch
	backoff   backoff.Backoff
}

// FetchKeys reads the keys for the first time.
func FetchKeys(ctx context.Context, e oauthclient.Endpoint, s Schedule, now func() time.Time, logger *slog.Logger) (*Keys, error) {
	k := &Keys{endpoint: e, schedule: s, now: now, logger: logger}
	if err := k.fetch(ctx); err != nil {
		return nil, err
	}
	return k, nil
}

// find returns the key, or the keys, that may have signed a token.
func (k *Keys) find(ctx context.Context, token *jwt.Token) (any, error) {
	if k.due() && k.fetching.TryLock() {
		k.refresh(ctx)
		k.fetching.Unlock()
	}
	key, err := k.current.Load().find(token)
	if errors.Is(err, errUnknownKey) {
		k.fetching.Lock()
		k.refresh(ctx)
		k.fetching.Unlock()
		key, err = k.current.Load().find(token)
	}
	return key, err
}

// Refresh fetches the keys if they are due or the last fetch has failed. It returns the error of the last fetch.
func (k *Keys) Refresh(ctx context.Context) error {
	k.fetching.Lock()
	defer k.fetching.Unlock()
	if k.failure != nil || k.due() {
		k.refresh(ctx)
	}
	if k.failure != nil {
		return fmt.Errorf("%s: %w", k.endpoint, k.failure)
	}
	return nil
}

func (k *Keys) due() bool { return k.now().Sub(k.current.Load().fetched) >= k.schedule.Refresh }

// refresh fetches the keys unless it is too early. The caller holds k.fetching.
func (k *Keys) refresh(ctx context.Context) {
	if k.now().Before(k.notBefore) {
		return
	}
	pause := k.schedule.MaxBackoff
	if k.failure = k.fetch(ctx); k.failure == nil {
		k.backoff.Reset()
	} else {
		pause = k.backoff.Next(max(k.schedule.Backoff, minBackoff), k.schedule.MaxBackoff)
	}
	k.notBefore = k.now().Add(max(pause, minBackoff))
}

func (k *Keys) fetch(ctx context.Context) error {
	document, err := k.endpoint.Read(ctx)
	if err != nil {
		return err
	}
	keys, err := parseKeys(document)
	if err != nil {
		return err
	}
	keys.fetched = k.now()
	old := k.current.Swap(keys)
	for _, s := range keys.skipped {
		if !s.expected && (old == nil || !slices.Contains(old.skipped, s)) {
			k.logger.Warn("a key of the identity provider is skipped, so tokens that it has signed are refused",
				"url", k.endpoint.String(), "kid", fmt.Sprintf("%.100s", s.id), "reason", s.reason)
		}
	}
	return nil
}
