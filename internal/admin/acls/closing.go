package acls

import (
	"context"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// placeholder is the principal of a rule whose only effect is that its resource has one.
const placeholder = "User:keeps-this-closed"

// IsPlaceholder reports whether Placeholders has made a rule.
func (r Rule) IsPlaceholder() bool { return r.Principal == placeholder }

// Index has rules by their resources.
type Index map[Resource][]Rule

// IndexOf returns the index of some rules.
func IndexOf(rules []Rule) Index {
	index := Index{}
	for _, r := range rules {
		index[r.Resource] = append(index[r.Resource], r)
	}
	return index
}

// Covering returns the rules that apply to every name that a resource stands for.
func (x Index) Covering(r Resource) (rules []Rule) {
	const literal, prefixed = kmsg.ACLResourcePatternTypeLiteral, kmsg.ACLResourcePatternTypePrefixed
	everything := Resource{r.Type, literal, "*"}
	rules = append(rules, x[everything]...)
	if r == everything {
		return rules
	}
	if r.Pattern == literal {
		rules = append(rules, x[r]...)
	}
	for end := 1; end <= len(r.Name); end++ {
		rules = append(rules, x[Resource{r.Type, prefixed, r.Name[:end]}]...)
	}
	return rules
}

// Grants reports whether a single rule allows all that r does.
func (x Index) Grants(r Rule) bool {
	for _, other := range x.Covering(r.Resource) {
		samePrincipal := other.Principal == r.Principal || other.Principal == "User:*"
		sameHost := strings.EqualFold(other.Host, r.Host) || other.Host == "*"
		sameOperation := other.Operation == r.Operation || other.Operation == allOperations
		if other.Allows() && samePrincipal && sameHost && sameOperation {
			return true
		}
	}
	return false
}

// Placeholders returns a rule for each resource that the rules before cover and those after do not. Without it,
// allow.everyone.if.no.acl.found would open that resource to everyone.
func Placeholders(before, after []Rule) (rules []Rule) {
	remaining := IndexOf(after)
	for _, r := range before {
		if len(remaining.Covering(r.Resource)) == 0 {
			rules = append(rules, Rule{r.Resource, placeholder, "*", allOperations, kmsg.ACLPermissionTypeDeny})
		}
	}
	return sorted(rules)
}

// Removal takes rules away without opening a resource.
type Removal struct {
	Rules        []Rule
	Placeholders []Rule
}

// PlanRemoval selects from all the rules of a cluster. It needs no placeholders if the cluster denies by default.
func PlanRemoval(all []Rule, deniesByDefault bool, selects func(Rule) bool) (r Removal) {
	var remaining []Rule
	for _, rule := range all {
		if selects(rule) {
			r.Rules = append(r.Rules, rule)
		} else {
			remaining = append(remaining, rule)
		}
	}
	if !deniesByDefault {
		r.Placeholders = Placeholders(r.Rules, remaining)
	}
	return r
}

// Apply adds the placeholders first, so that nothing is open for a moment.
func (r Removal) Apply(ctx context.Context, to kmsg.Requestor) error {
	if err := Create(ctx, to, r.Placeholders); err != nil {
		return err
	}
	return Delete(ctx, to, r.Rules)
}
