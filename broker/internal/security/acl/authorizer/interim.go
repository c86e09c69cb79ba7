package authorizer

import (
	"context"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/security/acl"
	"gregor/broker/internal/security/acl/aclstore"
	"gregor/broker/internal/security/audit"
	"gregor/internal/config"
	"gregor/internal/meta"
)

// Interim returns an authorizer for a node that has not reached its cluster's metadata yet. It has the ACLs of local,
// the node's own copy, and does not follow changes.
//
// If local is nil, only super users are allowed anything. Nobody knows then whether the cluster has ACLs, so
// allow.everyone.if.no.acl.found does not apply.
func Interim(ctx context.Context, settings *config.Server, local meta.Tree, log *audit.Log) (api.Authorizer, error) {
	a := newAuthorizer(Config{Settings: settings, Audit: log})
	if local == nil {
		a.policy.AllowIfNoRule, a.withoutMetadata = false, true
		a.publish(new(acl.Set), nil)
		return a, nil
	}
	nodes, err := aclstore.ReadAll(ctx, local)
	if err != nil {
		return nil, err
	}
	a.publish(new(acl.Set), nodes)
	return a, nil
}

// reason explains a decision in the audit log.
func (a *Authorizer) reason(d acl.Decision) string {
	if a.withoutMetadata {
		return "this node does not have the cluster's ACLs yet, so it allows only super.users"
	}
	return a.policy.Reason(d)
}
