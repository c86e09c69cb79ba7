package broker

import (
	"context"

	"gregor/broker/internal/security/acl/authorizer"
)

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
		b.stops = append(b.stops, acls.Close)
	}
	b.router.Add(acls.Routes()...)
	return acls, err
}
