package acl

import (
	"fmt"
	"slices"
	"strings"
)

// Reason says in one sentence why a decision of this policy is what it is.
func (p *Policy) Reason(d Decision) string {
	const key = "allow.everyone.if.no.acl.found"
	rule, _ := d.Rule()
	switch {
	case d.ground == bySuperUser:
		return "the principal is in super.users"
	case d.ground == byRule && d.list.unreadable:
		return fmt.Sprintf("the stored ACLs of %s cannot be read, so they deny everything", rule.Pattern)
	case d.ground == byRule && d.Allowed:
		return "an ACL allows it: " + rule.String()
	case d.ground == byRule:
		return "an ACL denies it: " + rule.String()
	case d.ground == noRuleOnResource:
		return fmt.Sprintf("the resource has no ACLs, and %s is %t", key, p.AllowIfNoRule)
	case p.AllowIfNoRule:
		return "no ACL allows it, and " + key + " does not apply because the resource has other ACLs"
	}
	return "no ACL allows it"
}

// NearMiss is a rule that would fit a question but for one difference.
type NearMiss struct {
	Rule
	Difference string
}

// NearMisses returns at most limit rules that someone may have expected to fit a question. It visits every rule of the
// question's type.
func (s *Set) NearMisses(q Question, limit int) (misses []NearMiss) {
	if !isResourceType(q.Type) {
		return nil
	}
	q.Host = plain(q.Host)
	asked := looseName(q.Principal.String())
	for l := range s.byType[q.Type].all {
		stem, starred := strings.CutSuffix(l.pattern.Name, Wildcard)
		covers := l.pattern.Covers(q.Name)
		if !covers && !(starred && strings.HasPrefix(q.Name, stem)) {
			continue
		}
		for i := range l.rules {
			r := &l.rules[i]
			if !r.coversPrincipal(q.Principal) && looseName(r.Principal) != asked {
				continue
			}
			differences := r.differences(&q)
			if !covers {
				differences = append(differences, "* is a wildcard only as a whole literal name; use a prefix")
			}
			if len(differences) != 1 {
				continue
			}
			if misses = append(misses, NearMiss{Rule{l.pattern, r.Entry}, differences[0]}); len(misses) == limit {
				return misses
			}
		}
	}
	return misses
}

func (r *rule) differences(q *Question) (all []string) {
	if !r.coversPrincipal(q.Principal) {
		all = append(all, "the principal differs in case, spaces or order")
	}
	if !r.hasHosts {
		all = append(all, "the host is not an IP address, so it never matches")
	} else if !r.coversHost(q.Host) {
		all = append(all, "only for host "+r.Host)
	}
	if !r.coversOperation(q.Operation) {
		all = append(all, "another operation")
	}
	return all
}

// looseName is equal for principals that differ as the names of certificates often do when they are typed by hand.
func looseName(principal string) string {
	_, name, _ := strings.Cut(strings.ToLower(principal), ":")
	parts := strings.Split(strings.ReplaceAll(name, " ", ""), ",")
	slices.Sort(parts)
	return strings.Join(parts, ",")
}
