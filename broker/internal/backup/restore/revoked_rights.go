package restore

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/security/acl"
	"gregor/broker/internal/security/acl/aclstore"
	"gregor/internal/admin/acls"
	"gregor/internal/problem/advice"
)

// keepRevocations takes from a past moment the logins and rights that the newest moment has taken away. What the newest
// moment has granted stays out, because that may be what the operator wants to undo.
func (p *plan) keepRevocations(newest *backup.Backup) {
	p.dropRevokedLogins(newest.Tree)
	if newest.Authorizer { // without one, its ACLs were not kept up
		p.dropRevokedRights(newest.Tree)
	}
}

func (p *plan) dropRevokedRights(newest backup.Tree) {
	past, unreadableInPast := readACLs(p.backup.Tree)
	present, unreadable := readACLs(newest)
	for _, path := range slices.Sorted(maps.Keys(unreadable)) {
		p.notef("Warning: %s cannot be read in the newest moment, so it may give back rights that were taken away.", path)
	}
	// What cannot be compared stays as it was.
	maps.Copy(unreadable, unreadableInPast)
	isKnown := func(r acls.Rule) bool { return !unreadable[aclstore.Path(patternOf(r))] }
	inPast, inPresent := acls.IndexOf(past), acls.IndexOf(present)
	var kept []acls.Rule
	for _, r := range past {
		if !r.Allows() || !isKnown(r) || inPresent.Grants(r) {
			kept = append(kept, r)
			continue
		}
		p.notef("The ACL %s %s was removed later, and stays removed. To give it back: %s",
			r.Principal, r.Describe(), advice.Command("security acl create", r.Flags()...))
	}
	inKept := acls.IndexOf(kept)
	for _, r := range present {
		if r.Allows() && isKnown(r) && inPast.Grants(r) && !inKept.Grants(r) { // what is left of a right that was narrowed
			kept = append(kept, r)
		}
		if !r.Allows() && !r.IsPlaceholder() && isKnown(r) && !slices.Contains(inPast[r.Resource], r) {
			kept = append(kept, r)
			p.notef("The ACL %s %s was added later, and stays. To remove it: %s",
				r.Principal, r.Describe(), advice.Command("security acl delete", r.Flags()...))
		}
	}
	if p.effectiveSettings().Authorization.AllowIfNoACL {
		for _, r := range acls.Placeholders(slices.Concat(past, present), kept) {
			if isKnown(r) {
				kept = append(kept, r)
				p.notef("The ACL %s %s is added, because a resource without an ACL is open to everyone. To open it: %s",
					r.Principal, r.Describe(), advice.Command("security acl delete", r.Flags()...))
			}
		}
	}
	for _, r := range past {
		delete(p.backup.Tree, aclstore.Path(patternOf(r)))
	}
	for _, rules := range acls.IndexOf(kept) {
		var entries []acl.Entry
		for _, r := range rules {
			entries = append(entries, acl.Entry{
				Principal: r.Principal, Host: r.Host, Operation: kmsg.ACLOperation(r.Operation), Permission: r.Permission,
			})
		}
		p.backup.Tree[aclstore.Path(patternOf(rules[0]))] = aclstore.Encode(entries)
	}
}

func patternOf(r acls.Rule) acl.Pattern {
	return acl.Pattern{Type: r.Type, Kind: r.Pattern, Name: r.Name}
}

// readACLs returns the rules of a tree, and the paths of the nodes that it cannot read.
func readACLs(tree backup.Tree) (rules []acls.Rule, unreadable map[string]bool) {
	unreadable = map[string]bool{}
	for _, path := range slices.Sorted(maps.Keys(tree)) {
		pattern, isACL := aclstore.PatternAt(path)
		if !isACL {
			continue
		}
		entries, err := aclstore.Decode(pattern, tree[path])
		if err != nil {
			unreadable[path] = true
		}
		for _, e := range entries {
			rules = append(rules, acls.Rule{
				Resource:  acls.Resource{Type: pattern.Type, Pattern: pattern.Kind, Name: pattern.Name},
				Principal: e.Principal, Host: e.Host, Operation: acls.Operation(e.Operation), Permission: e.Permission,
			})
		}
	}
	return rules, unreadable
}
