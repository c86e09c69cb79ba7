package broker

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"gregor/broker/config"
	"gregor/broker/internal/core/configsync"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/core/testhook"
	"gregor/broker/internal/security/acl/authorizer"
	"gregor/broker/internal/security/authn"
	"gregor/broker/internal/security/credentialapi"
	"gregor/broker/internal/security/sasl/scram"
	"gregor/broker/internal/security/sasl/tokens"
)

// startSecurity serves logins, and puts the stored users, tokens and ACLs into force.
func (b *Broker) startSecurity(ctx context.Context, s *services) (err error) {
	b.router.Add(authn.Routes()...)
	if err := b.serveCredentials(ctx, s.server.entityConfigs); err != nil {
		return err
	}
	s.acls, err = b.serveACLs(ctx)
	testhook.Visit(ctx, &s.acls)
	return err
}

// serveCredentials gives the SASL mechanisms the users and tokens of the metadata, and serves the requests for them.
func (b *Broker) serveCredentials(ctx context.Context, entities *configsync.Mirror) (err error) {
	logins := b.listeners.SASL()
	entities.Observe(func(path string, keys configsync.Keys) {
		if user, ok := scram.UserAt(path); ok {
			if err := logins.Users().Set(user, keys); err != nil {
				b.logger.Warn("user cannot log in until the password is set again", "user", user, "error", err)
			}
		}
	})
	b.loadDecoyKey(ctx)
	handlers := &credentialapi.Handlers{
		Controller: b.store.Controller,
		Tree:       b.store.Tree,
		Users:      entities,
		Audit:      b.audit,
		Logger:     b.logger,
	}
	if handlers.Tokens, err = b.openTokens(ctx); err != nil {
		return fmt.Errorf("reading the delegation tokens: %w", err)
	}
	if handlers.Tokens != nil {
		logins.SetTokens(handlers.Tokens)
		b.onStop(handlers.Tokens.Close)
	}
	b.router.Add(handlers.Routes()...)
	return nil
}

// loadDecoyKey waits until a listener uses SASL, so that the metadata of other brokers does not get the key.
func (b *Broker) loadDecoyKey(ctx context.Context) {
	loaded := false
	b.settings.Subscribe(func(s *config.Server) {
		usesSASL := func(l config.Listener) bool { return s.Protocol(l.Name).SASL() }
		if loaded || !slices.ContainsFunc(s.Listeners, usesSASL) {
			return
		}
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
		defer cancel()
		key, err := scram.DecoyKey(ctx, b.store.Tree)
		if err != nil {
			b.logger.Warn("cannot store a key; until it is stored, SCRAM may tell which users exist", "error", err)
			return
		}
		b.listeners.SASL().SetDecoyKey(key)
		loaded = true
	})
}

// openTokens returns nil if delegation tokens are turned off.
func (b *Broker) openTokens(ctx context.Context) (*tokens.Store, error) {
	setting := func(name string) config.Setting { return b.conf.Lookup("", "", "delegation.token."+name) }
	c := tokens.Config{
		Tree:          b.store.Tree,
		Secret:        cmp.Or(setting("secret.key").Value, setting("master.key").Value),
		RenewalMs:     setting("expiry.time.ms").Int(),
		LifetimeMs:    setting("max.lifetime.ms").Int(),
		SweepInterval: setting("expiry.check.interval.ms").Duration(),
		Now:           b.clock.Now,
		Earliest:      b.clock.Earliest,
		Logger:        b.logger,
	}
	if c.Secret == "" {
		return nil, nil
	}
	if session, shared := b.store.Tree.(metatree.Tree); shared {
		c.SessionEnd = session.Expired
	}
	return tokens.Open(ctx, c)
}

// serveACLs puts the stored ACLs into force. It returns nil if the settings ask for no authorizer.
func (b *Broker) serveACLs(ctx context.Context) (*authorizer.Authorizer, error) {
	acls, err := authorizer.Start(ctx, authorizer.Config{
		Settings:    b.settings.Current(),
		Tree:        b.store.Tree,
		SameCluster: b.store.Controller.SameCluster,
		Audit:       b.audit,
		Logger:      b.logger,
		Now:         b.now,
	})
	if acls != nil {
		b.router.SetAuthorizer(acls)
		if b.quorum != nil {
			b.quorum.SetAuthorizer(acls)
		}
		b.onStop(acls.Close)
	}
	b.router.Add(acls.Routes()...)
	return acls, err
}
