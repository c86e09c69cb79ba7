package accessview

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/security/acl"
)

// edit adds or removes one rule.
type edit struct {
	rule acl.Rule
	add  bool
}

// editQuestion is answered with only the warnings of a Change.
const editQuestion = relay.Question[edit, Change]("access.edit")

func (c Config) judgeEdit(_ context.Context, req api.Request, e edit) (Change, error) {
	if err := c.check(req, api.Alter); err != nil {
		return Change{}, err
	}
	policy, rules := c.ACLs.InForce()
	user := acl.Principal{Type: req.Principal.Type, Name: req.Principal.Name}
	return e.judge(policy, rules, acl.Question{Principal: user, Host: req.Host()})
}

// judge compares the decisions before and after the edit. Of user, only the principal and the host are set.
func (e edit) judge(policy *acl.Policy, before *acl.Set, user acl.Question) (Change, error) {
	r, change := e.rule, Change{Warnings: []string{}}
	if err := r.Check(); e.add && err != nil {
		return change, kafkaerr.New(kerr.InvalidRequest, "%v", err)
	}
	var entries []acl.Entry
	for _, other := range before.Select(acl.Filter{
		Type: r.Type, Kind: r.Kind, Name: &r.Name, Operation: kmsg.ACLOperationAny, Permission: kmsg.ACLPermissionTypeAny,
	}) {
		entries = append(entries, other.Entry)
	}
	switch at := slices.Index(entries, r.Entry); {
	case e.add && at >= 0:
		change.Warnings = append(change.Warnings, "This ACL exists already.")
		return change, nil
	case e.add:
		entries = append(entries, r.Entry)
	case at < 0:
		return change, errNoSuchACL(r)
	default:
		entries = slices.Delete(entries, at, at+1)
	}
	after := before.With(r.Pattern, entries)

	user.Type, user.Name = r.Type, r.Name
	lost := lostOperations(policy, before, after, user)
	if change.LocksOut = r.Type == kmsg.ACLResourceTypeCluster && slices.Contains(lost, api.Alter); change.LocksOut {
		change.Warnings = append(change.Warnings,
			"This locks you out: you lose ALTER on the cluster, so you cannot undo it or change any user or ACL.")
	} else if len(lost) > 0 {
		names := make([]string, len(lost))
		for i, op := range lost {
			names[i] = api.OperationName(op)
		}
		change.Warnings = append(change.Warnings, fmt.Sprintf("You lose %s on %s.", strings.Join(names, ", "), r.Pattern))
	}
	change.Warnings = append(change.Warnings, e.warningsForOthers(policy, before, after)...)
	change.Warnings = append(change.Warnings, e.warningsOfForm()...)
	return change, nil
}

// lostOperations returns what is allowed on the resource of q before, and not after.
func lostOperations(policy *acl.Policy, before, after *acl.Set, q acl.Question) (lost []kmsg.ACLOperation) {
	for q.Operation = api.Read; q.Operation <= api.TwoPhaseCommit; q.Operation++ {
		if acl.Applies(q.Operation, q.Type) && policy.Decide(before, q).Allowed && !policy.Decide(after, q).Allowed {
			lost = append(lost, q.Operation)
		}
	}
	return lost
}

func (e edit) warningsForOthers(policy *acl.Policy, before, after *acl.Set) (warnings []string) {
	const key = "allow.everyone.if.no.acl.found"
	r := e.rule
	isOpen := func(rules *acl.Set) bool {
		d := policy.Decide(rules, acl.Question{Operation: api.Describe, Type: r.Type, Name: r.Name})
		_, byRule := d.Rule()
		return d.Allowed && !byRule
	}
	closes := isOpen(before) && !isOpen(after)
	if closes {
		warnings = append(warnings, fmt.Sprintf("This is the first ACL on %s, so %s no longer opens it to everyone.",
			r.Pattern, key))
	} else if !isOpen(before) && isOpen(after) {
		warnings = append(warnings, fmt.Sprintf("This is the last ACL on %s, so %s opens it to everyone.", r.Pattern, key))
	}
	takesAway := e.add == (r.Permission == acl.Deny)
	if r.Type == kmsg.ACLResourceTypeCluster &&
		(closes || takesAway && (r.Operation == kmsg.ACLOperationAll || r.Operation == api.ClusterAction)) {
		warnings = append(warnings, "A broker that is not in super.users stops working if it loses CLUSTER_ACTION.")
	}
	if e.add && r.Permission == acl.Allow && (r.Principal == acl.Everyone || r.Principal == api.Anonymous().String()) {
		warnings = append(warnings, "This also allows it to clients that have not logged in.")
	}
	return warnings
}

func (e edit) warningsOfForm() (warnings []string) {
	r := e.rule
	if !e.add {
		return nil
	}
	if flaw := r.Flaw(); flaw != "" {
		warnings = append(warnings, "This ACL never matches: "+flaw+".")
	}
	if strings.Contains(r.Name, acl.Wildcard) && (r.Name != acl.Wildcard || r.Kind != acl.Literal) {
		warnings = append(warnings, "The * is a wildcard only as a whole literal name. Use a prefix without it.")
	}
	_, user, _ := strings.Cut(r.Principal, ":")
	if strings.TrimSpace(user) != user || strings.TrimSpace(r.Name) != r.Name {
		warnings = append(warnings, "The principal or the name has a space around it, which has to match too.")
	}
	return warnings
}
