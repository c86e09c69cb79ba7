package rules

import (
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/security/acl"
)

// A right that the source takes away may protect data, or may close the source for a move. The link cannot tell which,
// so it follows at once and remembers the change. A promotion can then undo it.

// closingWindow is for how long a restriction may be part of closing the source. After that it counts as policy.
const closingWindow = 24 * time.Hour

// maxRestrictionBytes keeps the restrictions within one node of the metadata.
const maxRestrictionBytes = 400 << 10

func isRecent(at int64, now time.Time) bool { return now.Sub(time.UnixMilli(at)) < closingWindow }

// closesWrites reports whether a rule leaves no producer at all.
func closesWrites(r acl.Rule) bool {
	return r.Entry == acl.Entry{Principal: acl.Everyone, Host: acl.Wildcard, Operation: kmsg.ACLOperationWrite, Permission: acl.Deny}
}

// OnlyForProducers reports whether undoing a restriction lets nobody read or delete records.
func OnlyForProducers(r acl.Rule) bool {
	return r.Operation == kmsg.ACLOperationWrite || r.Operation == kmsg.ACLOperationCreate ||
		r.Operation == kmsg.ACLOperationDescribe
}

// Remember returns the restrictions after a plan has been carried out. The rules of a link's first copy are policy.
func Remember(before link.Restrictions, plan ACLPlan, first bool, now time.Time) (next link.Restrictions) {
	if isRecent(before.OverflowAt, now) {
		next.OverflowAt = before.OverflowAt
	}
	size := 0
	keep := func(r link.Restriction) {
		size += len(link.Encode(r))
		if size > maxRestrictionBytes {
			next.OverflowAt = now.UnixMilli()
		} else {
			next.ACLs = append(next.ACLs, r)
		}
	}
	for _, r := range plan.Add {
		if r.Permission == acl.Deny && (!first || closesWrites(r)) {
			keep(link.NewRestriction(r, now))
		}
	}
	for _, r := range plan.Remove {
		if r.Permission == acl.Allow {
			keep(link.NewRestriction(r, now))
		}
	}
	changed := setOf(slices.Concat(plan.Add, plan.Remove))
	for _, r := range before.ACLs {
		if !changed[r.Rule()] && (isRecent(r.At, now) || closesWrites(r.Rule())) {
			keep(r)
		}
	}
	return next
}

// RememberUsers is Remember for users, given their credentials before the plan.
func RememberUsers(before link.Users, plan EntryPlan, local map[string]string, now time.Time) link.Users {
	next := link.Users{Owned: plan.Owned, Deleted: map[string]link.DeletedUser{}}
	if isRecent(before.OverflowAt, now) {
		next.OverflowAt = before.OverflowAt
	}
	for name, user := range before.Deleted {
		if local[name] == "" && isRecent(user.At, now) {
			next.Deleted[name] = user
		}
	}
	for name, value := range plan.Changes {
		if value == "" {
			next.Deleted[name] = link.DeletedUser{At: now.UnixMilli(), Credentials: local[name]}
		}
	}
	size := 0
	for _, name := range slices.Sorted(maps.Keys(next.Deleted)) {
		size += len(link.Encode([]any{name, next.Deleted[name]}))
		if size > maxRestrictionBytes {
			delete(next.Deleted, name)
			next.OverflowAt = now.UnixMilli()
		}
	}
	return next
}

// InForce returns the restrictions that nobody has undone: DENY rules that exist, and ALLOW rules that do not.
func InForce(remembered link.Restrictions, local []acl.Rule) (restrictions []acl.Rule) {
	exists := setOf(local)
	for _, r := range remembered.ACLs {
		if rule := r.Rule(); exists[rule] == (rule.Permission == acl.Deny) {
			restrictions = append(restrictions, rule)
		}
	}
	return restrictions
}

// PlanReopening undoes restrictions. A DENY goes on protecting the topics that have not moved.
func PlanReopening(restrictions, local []acl.Rule, owned []string, move Move) (plan ACLPlan) {
	for _, r := range restrictions {
		if r.Permission == acl.Allow {
			plan.Add = append(plan.Add, r)
		} else {
			plan.Remove = append(plan.Remove, r)
			plan.Add = append(plan.Add, move.narrow(r)...)
		}
	}
	plan.Add = Without(plan.Add, local)
	plan.Owned = slices.Clone(owned)
	for _, r := range plan.Add {
		plan.Owned = append(plan.Owned, digest(r))
	}
	slices.Sort(plan.Owned)
	return plan
}
