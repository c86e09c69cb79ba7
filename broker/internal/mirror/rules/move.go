package rules

import (
	"slices"
	"sort"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/security/acl"
)

// Move tells what belongs to the applications of some topics that have left a link, or are about to.
type Move struct {
	moved, staying []string        // sorted
	principals     map[string]bool // that may read or write a moved topic
}

// NewMove takes the topics that have moved, those that are still copied, and the ACLs here. Without an authorizer, the
// policy is nil.
func NewMove(moved, staying []string, policy *acl.Policy, rules []acl.Rule) Move {
	m := Move{
		moved: slices.Sorted(slices.Values(moved)), staying: slices.Sorted(slices.Values(staying)),
		principals: map[string]bool{acl.Everyone: policy == nil || policy.AllowIfNoRule},
	}
	if policy != nil {
		for p := range policy.SuperUsers {
			m.principals[p.String()] = true
		}
	}
	onRecords := []kmsg.ACLOperation{kmsg.ACLOperationRead, kmsg.ACLOperationWrite, kmsg.ACLOperationAll}
	for _, r := range rules {
		if r.Permission == acl.Allow && slices.Contains(onRecords, r.Operation) && len(covered(r, m.moved)) > 0 {
			m.principals[r.Principal] = true
		}
	}
	return m
}

// Uses reports whether a moved application may run as a principal.
func (m Move) Uses(principal string) bool {
	return len(m.moved) > 0 && (principal == acl.Everyone || m.principals[principal] || m.principals[acl.Everyone])
}

// Concerns reports whether a rule covers a moved topic, or a group or transactional id of one of its principals.
func (m Move) Concerns(r acl.Rule) bool {
	if r.Type == kmsg.ACLResourceTypeTopic {
		return len(covered(r, m.moved)) > 0
	}
	return m.Uses(r.Principal)
}

// narrow returns rules that have the effect of r on the topics that are still copied, and on no others.
func (m Move) narrow(r acl.Rule) (literal []acl.Rule) {
	for _, name := range covered(r, m.staying) {
		literal = append(literal, acl.Rule{Pattern: acl.Pattern{Type: r.Type, Kind: acl.Literal, Name: name}, Entry: r.Entry})
	}
	return literal
}

// covered returns those of the sorted topics to which a rule applies.
func covered(r acl.Rule, topics []string) []string {
	switch {
	case r.Type != kmsg.ACLResourceTypeTopic:
		return nil
	case r.Kind == acl.Literal && r.Name == acl.Wildcard:
		return topics
	}
	from, _ := slices.BinarySearch(topics, r.Name)
	rest := topics[from:]
	return rest[:sort.Search(len(rest), func(i int) bool { return !r.Covers(rest[i]) })]
}
