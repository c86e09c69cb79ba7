package acl

import (
	"net/netip"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Policy is what a broker's settings add to the rules.
type Policy struct {
	// SuperUsers may do everything, whatever the rules deny.
	SuperUsers map[Principal]bool
	// AllowIfNoRule opens the resources that no pattern covers: allow.everyone.if.no.acl.found.
	AllowIfNoRule bool
}

// Question asks whether a principal may perform an operation on a resource.
type Question struct {
	Principal Principal
	Host      netip.Addr // if it is not valid, only the rules for all hosts fit
	Operation kmsg.ACLOperation
	Type      kmsg.ACLResourceType
	Name      string
}

type ground int8

const (
	noRuleOnResource ground = iota
	noRuleFits
	bySuperUser
	byRule
)

// Decision is the answer to a question.
type Decision struct {
	Allowed bool

	ground ground
	list   *ruleList
	rule   *rule
}

// Rule returns the rule that decided, if one did.
func (d Decision) Rule() (_ Rule, ok bool) {
	if d.rule == nil {
		return Rule{}, false
	}
	return Rule{d.list.pattern, d.rule.Entry}, true
}

// Decide answers a question. A super user is allowed. Otherwise a rule that denies beats every rule that allows,
// however specific that is. Without a rule that fits, the answer is no, unless the resource has no rules at all and
// the policy opens such resources.
func (p *Policy) Decide(s *Set, q Question) Decision {
	if p.SuperUsers[q.Principal] {
		return Decision{Allowed: true, ground: bySuperUser}
	}
	return p.decide(s, q, false)
}

func (p *Policy) decide(s *Set, q Question, onlyPrefixes bool) Decision {
	q.Host = plain(q.Host)
	d := Decision{Allowed: p.AllowIfNoRule}
	for l := range s.covering(q.Type, q.Name, onlyPrefixes) {
		if r := l.search(&q); r != nil && r.overrules(d.rule) {
			d = Decision{r.Permission == Allow, byRule, l, r}
		} else if d.rule == nil {
			d = Decision{ground: noRuleFits}
		}
	}
	return d
}

// grantee is a principal that some rule allows something on a type of resource.
type grantee struct {
	Principal
	on kmsg.ACLResourceType
}

// AllowsSome reports whether the operation is allowed on some resource of the question's type, whether or not that
// resource exists (KIP-679). The question's name is not used.
func (p *Policy) AllowsSome(s *Set, q Question) bool {
	q.Name = ""
	if p.SuperUsers[q.Principal] || p.decide(s, q, true).Allowed {
		return true
	}
	s.allowedOnce.Do(s.indexAllowed)
	for _, principal := range [...]Principal{q.Principal, everyone()} {
		for _, l := range s.allowed[grantee{principal, q.Type}] {
			q.Name = l.pattern.Name
			if p.decide(s, q, l.pattern.Kind == Prefixed).Allowed {
				return true
			}
		}
	}
	return false
}

func (s *Set) indexAllowed() {
	s.allowed = map[grantee][]*ruleList{}
	for _, root := range s.byType {
		for l := range root.all {
			for i := range l.rules {
				key := grantee{l.rules[i].principal, l.pattern.Type}
				lists := s.allowed[key]
				if l.rules[i].Permission == Allow && (len(lists) == 0 || lists[len(lists)-1] != l) {
					s.allowed[key] = append(lists, l)
				}
			}
		}
	}
}
