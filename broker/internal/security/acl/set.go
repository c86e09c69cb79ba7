package acl

import (
	"iter"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Set is an immutable set of rules. The zero value is empty.
type Set struct {
	byType [kmsg.ACLResourceTypeUser + 1]*trie
	size   int

	// allowed is built when Policy.AllowsSome first needs it, so that a change does not have to visit every rule.
	allowedOnce sync.Once
	allowed     map[grantee][]*ruleList
}

// Len returns the number of rules.
func (s *Set) Len() int { return s.size }

// With returns a set in which a pattern has exactly these entries. The rules must pass [Rule.CheckForm].
func (s *Set) With(p Pattern, entries []Entry) *Set {
	if len(entries) == 0 {
		return s.with(p, nil)
	}
	return s.with(p, newRuleList(p, entries))
}

// WithUnreadable returns a set in which a pattern has the one entry [DenyAll], because its real entries cannot be
// read. Any of them might have denied something.
func (s *Set) WithUnreadable(p Pattern) *Set {
	l := newRuleList(p, []Entry{DenyAll()})
	l.unreadable = true
	return s.with(p, l)
}

// DenyAll returns the entry that denies everything to everyone.
func DenyAll() Entry { return Entry{Everyone, Wildcard, kmsg.ACLOperationAll, Deny} }

func (s *Set) with(p Pattern, l *ruleList) *Set {
	changed := &Set{byType: s.byType, size: s.size}
	changed.byType[p.Type] = s.byType[p.Type].with(p.Name, func(node *trie) {
		place := &node.literal
		if p.Kind == Prefixed {
			place = &node.prefixed
		}
		changed.size += l.len() - (*place).len()
		*place = l
	})
	return changed
}

// covering yields the rules of each pattern that covers a resource. With onlyPrefixes, name is itself a prefix, and
// the patterns must cover all that starts with it.
func (s *Set) covering(t kmsg.ACLResourceType, name string, onlyPrefixes bool) iter.Seq[*ruleList] {
	return func(yield func(*ruleList) bool) {
		if !isResourceType(t) {
			return
		}
		all := s.byType[t].find(Wildcard)
		if all != nil && all.literal != nil && !yield(all.literal) {
			return
		}
		for node, rest := s.byType[t], name; node != nil; node, rest = node.child(rest) {
			if node.prefixed != nil && !yield(node.prefixed) {
				return
			}
			if rest == "" && node.literal != nil && node != all && !onlyPrefixes && !yield(node.literal) {
				return
			}
		}
	}
}

// Filter selects rules, as in DescribeAcls and DeleteAcls. A nil text and the code ANY select everything.
type Filter struct {
	Type kmsg.ACLResourceType
	// Kind may also be MATCH, which selects the patterns that cover the resource Name.
	Kind                  kmsg.ACLResourcePatternType
	Name, Principal, Host *string
	Operation             kmsg.ACLOperation
	Permission            kmsg.ACLPermissionType
}

// Valid reports whether the filter has only codes of the protocol, and none is UNKNOWN.
func (f *Filter) Valid() bool {
	return (f.Type == kmsg.ACLResourceTypeAny || isResourceType(f.Type)) &&
		kmsg.ACLResourcePatternTypeAny <= f.Kind && f.Kind <= Prefixed &&
		(f.Operation == kmsg.ACLOperationAny || isOperation(f.Operation)) &&
		kmsg.ACLPermissionTypeAny <= f.Permission && f.Permission <= Allow
}

func (f *Filter) selectsPattern(p Pattern) bool {
	if f.Kind == kmsg.ACLResourcePatternTypeMatch {
		return f.Name == nil || p.Covers(*f.Name)
	}
	return (f.Kind == kmsg.ACLResourcePatternTypeAny || f.Kind == p.Kind) && selects(f.Name, p.Name)
}

func (f *Filter) selectsEntry(e *Entry) bool {
	return selects(f.Principal, e.Principal) && selects(f.Host, e.Host) &&
		(f.Operation == kmsg.ACLOperationAny || f.Operation == e.Operation) &&
		(f.Permission == kmsg.ACLPermissionTypeAny || f.Permission == e.Permission)
}

func selects(wanted *string, text string) bool { return wanted == nil || *wanted == text }

// Select returns the rules that a filter selects. Those of one pattern are next to each other.
func (s *Set) Select(f Filter) (rules []Rule) {
	for t := kmsg.ACLResourceTypeTopic; isResourceType(t); t++ {
		if f.Type != kmsg.ACLResourceTypeAny && f.Type != t {
			continue
		}
		visit := func(l *ruleList) bool {
			if f.selectsPattern(l.pattern) {
				rules = l.appendSelected(rules, &f)
			}
			return true
		}
		if f.Name == nil {
			s.byType[t].all(visit)
		} else {
			s.covering(t, *f.Name, false)(visit)
		}
	}
	return rules
}

// appendSelected uses the index where it can, because tools delete many rules with one exact filter for each.
func (l *ruleList) appendSelected(rules []Rule, f *Filter) []Rule {
	visit := func(r *rule) {
		if f.selectsEntry(&r.Entry) {
			rules = append(rules, Rule{l.pattern, r.Entry})
		}
	}
	if l.bySubject != nil && f.Principal != nil && f.Host != nil {
		for _, r := range l.bySubject[compile(Entry{Principal: *f.Principal, Host: *f.Host}).subject] {
			visit(r)
		}
		return rules
	}
	for i := range l.rules {
		visit(&l.rules[i])
	}
	return rules
}
