package acl

import (
	"net/netip"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// indexFrom is the number of rules on one pattern from which an index is faster than a scan.
const indexFrom = 9

// ruleList has the rules of one pattern.
type ruleList struct {
	pattern    Pattern
	rules      []rule
	unreadable bool // see Set.WithUnreadable

	// A long list is indexed. hostBits has each length of a range of hosts that occurs, and -1 for all hosts.
	bySubject map[subject][]*rule
	hostBits  []int
}

// subject is whom a rule is about.
type subject struct {
	principal Principal
	hosts     netip.Prefix
}

// rule is an entry that is ready to be compared.
type rule struct {
	Entry
	subject
	hasHosts bool // false for a host that cannot match
}

func compile(e Entry) rule {
	r := rule{Entry: e}
	r.principal, _ = ParsePrincipal(e.Principal)
	r.hosts, r.hasHosts = parseHost(e.Host)
	return r
}

func newRuleList(p Pattern, entries []Entry) *ruleList {
	l := &ruleList{pattern: p, rules: make([]rule, len(entries))}
	for i, e := range entries {
		l.rules[i] = compile(e)
	}
	if len(entries) < indexFrom {
		return l
	}
	l.bySubject = map[subject][]*rule{}
	for i := range l.rules {
		r := &l.rules[i]
		l.bySubject[r.subject] = append(l.bySubject[r.subject], r)
		if bits := r.hosts.Bits(); !slices.Contains(l.hostBits, bits) {
			l.hostBits = append(l.hostBits, bits)
		}
	}
	return l
}

func (l *ruleList) len() int {
	if l == nil {
		return 0
	}
	return len(l.rules)
}

// search returns a rule that fits a question: one that denies if there is any, else one that allows, else nil.
func (l *ruleList) search(q *Question) (found *rule) {
	if l.bySubject == nil {
		for i := range l.rules {
			found = stronger(found, &l.rules[i], q)
		}
		return found
	}
	for _, bits := range l.hostBits {
		var hosts netip.Prefix
		if bits >= 0 {
			if !q.Host.IsValid() || bits > q.Host.BitLen() {
				continue
			}
			hosts = netip.PrefixFrom(q.Host, bits).Masked()
		}
		for _, principal := range [...]Principal{q.Principal, everyone()} {
			for _, r := range l.bySubject[subject{principal, hosts}] {
				found = stronger(found, r, q)
			}
		}
	}
	return found
}

// stronger returns r if it fits the question and overrules what was found before.
func stronger(found, r *rule, q *Question) *rule {
	if r.overrules(found) && r.coversOperation(q.Operation) && r.coversPrincipal(q.Principal) && r.coversHost(q.Host) {
		return r
	}
	return found
}

func (r *rule) overrules(other *rule) bool {
	return other == nil || r.Permission == Deny && other.Permission != Deny
}

func (r *rule) coversPrincipal(p Principal) bool {
	return r.principal == p || r.principal == everyone()
}

func (r *rule) coversHost(host netip.Addr) bool {
	return r.hasHosts && (!r.hosts.IsValid() || r.hosts.Contains(host))
}

// coversOperation includes what an operation implies. A rule that denies implies nothing.
func (r *rule) coversOperation(op kmsg.ACLOperation) bool {
	switch r.Operation {
	case op, kmsg.ACLOperationAll:
		return true
	case kmsg.ACLOperationRead, kmsg.ACLOperationWrite, kmsg.ACLOperationDelete, kmsg.ACLOperationAlter:
		return r.Permission == Allow && op == kmsg.ACLOperationDescribe
	case kmsg.ACLOperationAlterConfigs:
		return r.Permission == Allow && op == kmsg.ACLOperationDescribeConfigs
	}
	return false
}
