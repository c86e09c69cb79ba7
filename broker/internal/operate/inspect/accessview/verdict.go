package accessview

import (
	"cmp"
	"context"
	"crypto/hmac"
	"fmt"
	"net/netip"
	"slices"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/security/acl"
	"gregor/broker/internal/security/sasl/scram"
	"gregor/internal/protocol"
)

const ownUserWarning = "This locks you out: you are logged in as this user."

// judge answers protocol.JudgeAccess, for the console and the commands alike.
func (c Config) judge(ctx context.Context, req api.Request, in protocol.AccessChange) (v protocol.AccessVerdict, err error) {
	if in.SetQuota != nil && req.May(api.AlterConfigs, api.Cluster()) {
		v.Warnings = Entity(*in.SetQuota).warnings(req)
	}
	if !req.May(api.Alter, api.Cluster()) { // the change itself is denied and logged
		return v, nil
	}
	if slices.ContainsFunc(in.RemoveUsers, func(name string) bool { return isSender(req, name) }) {
		v.Warnings = append(v.Warnings, ownUserWarning)
	}
	v.Warnings = append(v.Warnings, c.declaredWarnings(in)...)
	v.LocksNodesOut = c.nodesLoseLogin(in)
	if c.ACLs != nil {
		err = c.judgeACLs(ctx, req, in, &v)
	}
	return v, err
}

// judgeACLs judges the ACLs of a change together, since one may make up for another.
func (c Config) judgeACLs(ctx context.Context, req api.Request, in protocol.AccessChange, v *protocol.AccessVerdict) error {
	policy, before := c.ACLs.InForce()
	v.DeniesByDefault = !policy.AllowIfNoRule
	for principal := range policy.SuperUsers {
		v.SuperUsers = append(v.SuperUsers, principal.String())
	}
	slices.Sort(v.SuperUsers)
	after := before
	var edits []edit
	for i, a := range slices.Concat(in.AddACLs, in.RemoveACLs) {
		rule, err := ACL(a).rule()
		if err != nil || ctx.Err() != nil {
			return cmp.Or(err, ctx.Err())
		}
		e := edit{rule, i < len(in.AddACLs)}
		if next, changed := e.applyTo(after); changed {
			after = next
			edits = append(edits, e)
		}
	}
	for _, e := range edits {
		v.Warnings = append(v.Warnings, e.compare(policy, before, after, questionFrom(req)).Warnings...)
	}
	v.Warnings = api.Distinct(v.Warnings)
	if len(edits) > 0 {
		v.LocksNodesOut = cmp.Or(v.LocksNodesOut, c.nodesLoseRight(policy, before, after))
	}
	return nil
}

// nodesLoseLogin says why this broker could not log in at the others after a change, or returns "".
func (c Config) nodesLoseLogin(in protocol.AccessChange) string {
	login := c.NodeLogin()
	if login == nil {
		return ""
	}
	reason := "the nodes log in at each other as " + prose.Quote(login.User)
	if slices.Contains(in.RemoveUsers, login.User) {
		return reason + ", so the cluster falls apart without that user"
	}
	own := slices.DeleteFunc(slices.Clone(in.SetPasswords), func(n protocol.NewCredential) bool {
		return n.User != login.User || n.SaltedPassword == nil
	})
	if len(own) == 0 {
		return ""
	}
	i := slices.IndexFunc(own, func(n protocol.NewCredential) bool { return scram.Mechanism(n.Mechanism) == login.Mechanism })
	if i < 0 {
		return fmt.Sprintf("%s with %s, so that user must keep this mechanism", reason, login.Mechanism)
	}
	salted, err := login.Mechanism.Salted(login.Password, own[i].Salt, min(own[i].Iterations, scram.MaxIterations))
	if err != nil || !hmac.Equal(salted, own[i].SaltedPassword) {
		return reason + " with another password, so give every node the new one first"
	}
	return ""
}

// nodesLoseRight says why a broker that is connected to this one would be refused after a change of ACLs, or returns "".
func (c Config) nodesLoseRight(policy *acl.Policy, before, after *acl.Set) string {
	own := c.NodeUser()
	for _, conn := range c.Connections() {
		q := acl.Question{Operation: api.ClusterAction, Type: api.Cluster().Type, Name: api.Cluster().Name}
		q.Principal, _ = acl.ParsePrincipal(cmp.Or(conn.User, api.Anonymous().String()))
		// FromBroker is also set for an operator who has aborted a transaction.
		isNode := own == "" || q.Principal.Name == own || conn.SoftwareVersion == protocol.BrokerSoftwareVersion
		if !conn.FromBroker || !isNode {
			continue
		}
		if address, err := netip.ParseAddrPort(conn.Remote.String()); err == nil {
			q.Host = address.Addr()
		}
		if policy.Decide(before, q).Allowed && !policy.Decide(after, q).Allowed {
			return fmt.Sprintf("the nodes connect to each other as %s, so the cluster falls apart if that loses "+
				"CLUSTER_ACTION on the cluster", q.Principal)
		}
	}
	return ""
}
