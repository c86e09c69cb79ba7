package credentialapi

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"gregor/broker/internal/core/configsync"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/security/sasl"
	"gregor/broker/internal/security/sasl/scram"
	"gregor/broker/internal/security/sasl/tokens"
	"gregor/internal/config"
)

// Broker is what Start needs besides the fields of Handlers.
type Broker struct {
	Logins   *sasl.Set
	Settings *config.Server
	// Subscribe calls a function with the settings in effect, now and after each change.
	Subscribe     func(func(*config.Server))
	Now, Earliest func() time.Time
	Jobs          *jobs.Supervisor
}

// Start gives the SASL mechanisms the users and tokens of the metadata. It sets h.Tokens unless they are turned off.
func (h *Handlers) Start(ctx context.Context, b Broker) (err error) {
	h.loadDecoyKey(ctx, b)
	if h.Tokens, err = h.openTokens(ctx, b); err != nil {
		return fmt.Errorf("reading the delegation tokens: %w", err)
	}
	if h.Tokens != nil {
		b.Logins.SetTokens(h.Tokens)
	}
	h.Users.Observe(func(path string, keys configsync.Keys) {
		if user, ok := scram.UserAt(path); ok {
			h.setUser(b.Logins.Users(), user, keys)
		}
	})
	return nil
}

func (h *Handlers) setUser(users *scram.Users, user string, keys configsync.Keys) {
	existed := users.Has(user)
	if err := users.Set(user, keys); err != nil {
		h.Logger.Warn("user cannot log in until the password is set again", "user", user, "error", err)
	} else if existed && !users.Has(user) && h.Tokens != nil {
		h.Tokens.Revoke(user)
	}
}

// loadDecoyKey waits until a listener uses SASL, so that the metadata of other brokers does not get the key.
func (h *Handlers) loadDecoyKey(ctx context.Context, b Broker) {
	loaded := false
	b.Subscribe(func(s *config.Server) {
		usesSASL := func(l config.Listener) bool { return s.Protocol(l.Name).SASL() }
		if loaded || !slices.ContainsFunc(s.Listeners, usesSASL) {
			return
		}
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
		defer cancel()
		key, err := scram.DecoyKey(ctx, h.Tree)
		if err != nil {
			h.Logger.Warn("cannot store a key; until it is stored, SCRAM may tell which users exist", "error", err)
			return
		}
		b.Logins.SetDecoyKey(key)
		loaded = true
	})
}

// openTokens returns nil if delegation tokens are turned off.
func (h *Handlers) openTokens(ctx context.Context, b Broker) (*tokens.Store, error) {
	setting := func(name string) config.Setting { return b.Settings.Lookup("", "", "delegation.token."+name) }
	c := tokens.Config{
		Tree:          h.Tree,
		Secret:        cmp.Or(setting("secret.key").Value, setting("master.key").Value),
		RenewalMs:     setting("expiry.time.ms").Int(),
		LifetimeMs:    setting("max.lifetime.ms").Int(),
		SweepInterval: setting("expiry.check.interval.ms").Duration(),
		Now:           b.Now,
		Earliest:      b.Earliest,
		Jobs:          b.Jobs,
		Logger:        h.Logger,
	}
	if c.Secret == "" {
		return nil, nil
	}
	if session, shared := h.Tree.(metatree.Tree); shared {
		c.SessionEnd = session.Expired
	}
	return tokens.Open(ctx, c)
}

// Stop ends the work on tokens.
func (h *Handlers) Stop() {
	if h.Tokens != nil {
		h.Tokens.Close()
	}
}
