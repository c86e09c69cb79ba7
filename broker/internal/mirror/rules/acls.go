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
}

// CopiesACL reports whether a rule is of a kind that is copied. Rights on the cluster stay behind.
func CopiesACL(r acl.Rule) bool {
	return r.Type == kmsg.ACLResourceTypeTopic || r.Type == kmsg.ACLResourceTypeGroup ||
		r.Type == kmsg.ACLResourceTypeTransactionalId
}

// PlanACLs removes only rules that the link has added. It leaves the rules that name a promoted topic as they are,
// because the source's administrators close such a topic.
func PlanACLs(source, local []acl.Rule, owned []string, promoted func(topic string) bool) (plan ACLPlan) {
	frozen := func(r acl.Rule) bool {
		return r.Type == kmsg.ACLResourceTypeTopic && r.Kind == acl.Literal && promoted(r.Name)
	}
	wanted, exists, next := map[acl.Rule]bool{}, map[acl.Rule]bool{}, map[string]bool{}
	for _, r := range source {
		wanted[r] = true
	}
	for _, r := range local {
		exists[r] = true
		if i, ours := slices.BinarySearch(owned, digest(r)); ours {
			next[owned[i]] = true
			if !wanted[r] && !frozen(r) {
				plan.Remove = append(plan.Remove, r)
			}
		}
	}
	for _, r := range source {
		if CopiesACL(r) && !exists[r] && !frozen(r) {
			exists[r], next[digest(r)], plan.Add = true, true, append(plan.Add, r)
		}
	}
	plan.Owned = slices.Sorted(maps.Keys(next))
	return plan
}

// digest is stored, so it must not change.
func digest(r acl.Rule) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%d %d %x %x %x %d %d",
		r.Type, r.Kind, r.Name, r.Principal, r.Host, r.Operation, r.Permission))
	return base64.RawURLEncoding.EncodeToString(sum[:12])
}
