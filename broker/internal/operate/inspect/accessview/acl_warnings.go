package accessview

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/security/acl"
	"gregor/internal/protocol"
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
	change, err := e.judge(policy, rules, questionFrom(req))
	if err == nil {
		after, _ := e.applyTo(rules)
		change.LocksNodesOut = c.nodesLoseRight(policy, rules, after)
	}
	if err == nil && !e.add {
		removal := protocol.AccessChange{RemoveACLs: []protocol.ACL{protocol.ACL(aclOf(e.rule))}}
		change.Warnings = append(change.Warnings, c.declaredWarnings(removal)...)
	}
	return change, err
}

// questionFrom returns a question that has only the principal and the host of a request.
func questionFrom(req api.Request) acl.Question {
	return acl.Question{Principal: acl.Principal{Type: req.Principal.Type, Name: req.Principal.Name}, Host: req.Host()}
}

// judge returns the warnings of a single edit.
func (e edit) judge(policy *acl.Policy, before *acl.Set, user acl.Question) (Change, error) {
	if err := e.rule.Check(); e.add && err != nil {
		return Change{}, kafkaerr.New(kerr.InvalidRequest, "%v", err)
	}
	after, changed := e.applyTo(before)
	if !changed && e.add {
		return Change{Warnings: []string{"This ACL exists already."}}, nil
	}
	if !changed {
		return Change{}, errNoSuchACL(e.rule)
	}
	change := e.compare(policy, before, after, user)
	change.Warnings = append(change.Warnings, e.warningsOfForm()...)
	return change, nil
}

func (e edit) applyTo(before *acl.Set) (after *acl.Set, changed bool) {
	r := e.rule
	var entries []acl.Entry
	for _, other := range before.Select(acl.Filter{
		Type: r.Type, Kind: r.Kind, Name: &r.Name, Operation: kmsg.ACLOperationAny, Permission: kmsg.ACLPermissionTypeAny,
	}) {
		entries = append(entries, other.Entry)
	}
	switch at := slices.Index(entries, r.Entry); {
	case e.add && at < 0:
		return before.With(r.Pattern, append(entries, r.Entry)), true
	case !e.add && at >= 0:
		return before.With(r.Pattern, slices.Delete(entries, at, at+1)), true
	}
	return before, false
}

// compare warns of how the decisions about the resource of the edit differ between two sets of rules.
func (e edit) compare(policy *acl.Policy, before, after *acl.Set, user acl.Question) Change {
	r, change := e.rule, Change{Warnings: []string{}}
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
	return change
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
	if isOpen(before) && !isOpen(after) {
		warnings = append(warnings, fmt.Sprintf("This is the first ACL on %s, so %s no longer opens it to everyone.",
			r.Pattern, key))
	} else if !isOpen(before) && isOpen(after) {
		warnings = append(warnings, fmt.Sprintf("This is the last ACL on %s, so %s opens it to everyone.", r.Pattern, key))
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
	if aclOf(r).MakesAdministrator() {
		warnings = append(warnings, fmt.Sprintf("This makes %.300s an administrator, who can change all users and ACLs, "+
			"and so give itself every right.", r.Principal))
	}
	// A wildcard, and a space around the name, have warnings of their own.
	if flaw := flawOfName(r); flaw != "" && !strings.Contains(r.Name, acl.Wildcard) && strings.TrimSpace(r.Name) == r.Name {
		warnings = append(warnings, "This ACL never matches: "+flaw+". For several topics, add an ACL for each.")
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

// flawOfName says why no topic matches the name of a rule, or is empty.
func flawOfName(r acl.Rule) string {
	name := r.Name
	if r.Kind == acl.Prefixed && strings.Trim(name, ".") == "" { // only the whole name may not be dots
		name = "a"
	}
	isWildcard := r.Kind == acl.Literal && name == acl.Wildcard
	if r.Type != kmsg.ACLResourceTypeTopic || isWildcard || controller.CheckName(name) == nil {
		return ""
	}
	return "no topic can have this name"
}
