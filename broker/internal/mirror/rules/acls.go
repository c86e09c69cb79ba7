package rules

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/security/acl"
)

// ACLPlan makes the ACLs here follow those of the source.
type ACLPlan struct {
	Add, Remove []acl.Rule
	// Owned has the digests of the rules that the link has added and that may exist during the change, sorted. It is
	// stored first, so that no crash leaves a rule that the link would never remove.
	Owned []string
	// These differences stay, because they would stop a moved application: the source's DENY rules that are not added,
	// and the ALLOW rules that are not removed.
	Withheld, Kept []acl.Rule
}

// CopiesACL reports whether a rule is of a kind that is copied. Rights on the cluster stay behind.
func CopiesACL(r acl.Rule) bool {
	return r.Type == kmsg.ACLResourceTypeTopic || r.Type == kmsg.ACLResourceTypeGroup ||
		r.Type == kmsg.ACLResourceTypeTransactionalId
}

// PlanACLs removes only rules that the link has added. It leaves the rights of moved applications as they are, because
// the source's administrators go on to close it. A new rule that also covers other topics is applied to each of those.
func PlanACLs(source, local []acl.Rule, owned []string, move Move) (plan ACLPlan) {
	wanted, exists, next := map[acl.Rule]bool{}, setOf(local), map[string]bool{}
	for _, r := range source {
		applied := []acl.Rule{r}
		switch {
		case !CopiesACL(r):
			continue
		case exists[r], !move.Concerns(r):
		case r.Permission == acl.Deny:
			plan.Withheld = append(plan.Withheld, r)
			applied = move.narrow(r)
		case r.Type == kmsg.ACLResourceTypeTopic:
			applied = move.narrow(r)
		}
		for _, r := range applied {
			if !exists[r] && !wanted[r] {
				plan.Add = append(plan.Add, r)
				next[digest(r)] = true
			}
			wanted[r] = true
		}
	}
	for _, r := range local {
		i, ours := slices.BinarySearch(owned, digest(r))
		if !ours {
			continue
		}
		next[owned[i]] = true
		switch {
		case wanted[r]:
		case !move.Concerns(r):
			plan.Remove = append(plan.Remove, r)
		case r.Permission == acl.Allow:
			plan.Kept = append(plan.Kept, r)
		}
	}
	plan.Owned = slices.Sorted(maps.Keys(next))
	return plan
}

// CommonACLs returns the digests of the rules that both sides have, and that do not concern the other applications.
func CommonACLs(source, local []acl.Rule, others Move) (digests []string) {
	exists := setOf(local)
	for _, r := range source {
		// A DENY may be all that limits a wider right of another application.
		limitsOthers := r.Permission == acl.Deny && others.Uses(r.Principal)
		if exists[r] && CopiesACL(r) && !others.Concerns(r) && !limitsOthers {
			digests = append(digests, digest(r))
		}
	}
	return digests
}

func setOf(rules []acl.Rule) map[acl.Rule]bool {
	set := make(map[acl.Rule]bool, len(rules))
	for _, r := range rules {
		set[r] = true
	}
	return set
}

// Without returns the rules that are not among others.
func Without(rules, others []acl.Rule) []acl.Rule {
	set := setOf(others)
	return slices.DeleteFunc(slices.Clone(rules), func(r acl.Rule) bool { return set[r] })
}

// digest is stored, so it must not change.
func digest(r acl.Rule) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%d %d %x %x %x %d %d",
		r.Type, r.Kind, r.Name, r.Principal, r.Host, r.Operation, r.Permission))
	return base64.RawURLEncoding.EncodeToString(sum[:12])
}
