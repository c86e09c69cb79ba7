package broker

import (
	"context"
	"errors"
	"fmt"

	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/security/acl/authorizer"
	"gregor/broker/internal/security/authn"
	"gregor/broker/internal/security/credentialapi"
	"gregor/broker/internal/security/protection"
	"gregor/broker/internal/server/dynconfig"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/internal/problem"
)

// watchSecrets comes early in the start, because a node may wait for its cluster until it gets a new secret.
func (b *instance) watchSecrets(context.Context, *services) error {
	b.onStop(b.settings.Secrets().Start())
	return nil
}

// startSecurity serves logins, and puts the stored users, tokens and ACLs into force.
func (b *instance) startSecurity(ctx context.Context, s *services) (err error) {
	b.router.Add(authn.Routes()...)
	credentials := &credentialapi.Handlers{
		Controller: b.store.Controller, Tree: b.store.Tree, Users: s.server.entityConfigs, Audit: b.audit, Logger: b.logger,
	}
	err = credentials.Start(ctx, credentialapi.Broker{
		Logins: b.listeners.SASL(), Settings: b.conf, Subscribe: b.settings.Subscribe,
		Now: b.clock.Now, Earliest: b.clock.Earliest, Jobs: b.jobs,
	})
	if err != nil {
		return err
	}
	b.onStop(credentials.Stop)
	s.tokens = credentials.Tokens
	b.router.Add(credentials.Routes()...)
	s.acls, err = b.serveACLs(ctx)
	b.testHook.Visit(&s.acls)
	return err
}

// serveACLs puts the stored ACLs into force. It returns nil if the settings ask for no authorizer.
func (b *instance) serveACLs(ctx context.Context) (*authorizer.Authorizer, error) {
	acls, err := authorizer.Start(ctx, authorizer.Config{
		Settings:    b.settings.Current(),
		Tree:        b.store.Tree,
		SameCluster: b.store.Controller.SameCluster,
		Audit:       b.audit,
		Jobs:        b.jobs,
		Logger:      b.logger,
		Now:         b.now,
		Unenforced:  func() { b.checks.Add(b.unenforcedACLs) },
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

func (b *instance) unenforcedACLs() []problem.Problem {
	p := problem.Problem{
		Kind: problem.ACLsNotEnforced, Subject: problem.Broker(b.store.NodeID),
		Cause: fmt.Sprintf("ACLs exist and are not enforced, because broker %d has no authorizer", b.store.NodeID),
		Fix:   "unless that is meant, set authorizer.class.name=" + config.StandardAuthorizer,
	}
	// Undoing the round that added the authorizer removes both lines, so one alone was probably lost.
	given := func(key string) bool { return b.conf.Lookup("", "", key).Given() }
	if given("allow.everyone.if.no.acl.found") && !given("authorizer.class.name") {
		p.Kind = problem.SettingMissing
		p.Fix += "; otherwise remove allow.everyone.if.no.acl.found too, and restart it"
	}
	return []problem.Problem{p}
}

// rememberProtection stores the protection of a single broker; in a cluster, each comparison of the settings does that.
// It follows listen, so that settings with which the broker cannot start can be taken back.
func (b *instance) rememberProtection(ctx context.Context, _ *services) error {
	b.checks.Add(b.protection.Problems)
	if b.conf.InCluster() {
		return nil
	}
	ctx = context.WithoutCancel(ctx) // for later changes
	b.settings.Subscribe(func(conf *config.Server) {
		self := map[int32]protection.Broker{b.store.NodeID: {State: protection.Of(conf), Running: true}}
		if err := b.protection.Update(ctx, b.store.Tree, conf, b.store.NodeID, self); err != nil {
			// A full disk must not stop the start, because retention may cure it.
			b.logger.Warn("a start without the security settings may not be refused; free some disk space, and run "+
				"gregor config reload", "error", err)
		}
	})
	return nil
}

// checkSecretsEncrypted asks each area that stores secrets in the metadata.
func checkSecretsEncrypted(ctx context.Context, tree meta.Tree) error {
	return errors.Join(dynconfig.CheckEncrypted(ctx, tree), link.CheckEncrypted(ctx, tree))
}
