package acl

import (
	"cmp"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testkit/seedtest"
)

const (
	topic    = kmsg.ACLResourceTypeTopic
	read     = kmsg.ACLOperationRead
	write    = kmsg.ACLOperationWrite
	describe = kmsg.ACLOperationDescribe
	all      = kmsg.ACLOperationAll
)

// model is the rules as a plain list. It shares no code with Set and Policy.
type model []Rule

func modelCovers(r Rule, t kmsg.ACLResourceType, name string) bool {
	return r.Type == t && (r.Kind == Literal && (r.Name == "*" || r.Name == name) ||
		r.Kind == Prefixed && strings.HasPrefix(name, r.Name))
}

// hostsOf lists the addresses of the test that each host of a rule matches.
func hostsOf(host string) []string {
	return map[string][]string{
		"*":                    {"10.0.0.1", "::ffff:10.0.0.1", "10.1.0.1", "2001:db8::1", ""},
		"10.0.0.1":             {"10.0.0.1", "::ffff:10.0.0.1"},
		"10.0.0.9/8":           {"10.0.0.1", "::ffff:10.0.0.1", "10.1.0.1"},
		"::ffff:10.1.0.0/112":  {"10.1.0.1"},
		"2001:db8:0:0:0:0:0:1": {"2001:db8::1"},
		"::/0":                 {"2001:db8::1"},
	}[host]
}

func (m model) allows(q Question, host string, allowIfNoRule bool) bool {
	implies := map[kmsg.ACLOperation][]kmsg.ACLOperation{
		describe:                         {read, write, kmsg.ACLOperationDelete, kmsg.ACLOperationAlter},
		kmsg.ACLOperationDescribeConfigs: {kmsg.ACLOperationAlterConfigs},
	}
	var covered, allowed bool
	for _, r := range m {
		if !modelCovers(r, q.Type, q.Name) {
			continue
		}
		covered = true
		if r.Principal != q.Principal.String() && r.Principal != "User:*" || !slices.Contains(hostsOf(r.Host), host) {
			continue
		}
		exact := r.Operation == q.Operation || r.Operation == all
		if r.Permission == Deny && exact {
			return false
		}
		allowed = allowed || r.Permission == Allow && (exact || slices.Contains(implies[q.Operation], r.Operation))
	}
	return allowed || !covered && allowIfNoRule
}

// allowsSome tries the name of each rule, and one that only prefixes cover.
func (m model) allowsSome(q Question, host string, allowIfNoRule bool) bool {
	names := []string{"z"}
	for _, r := range m {
		names = append(names, r.Name, r.Name+"z")
	}
	return slices.ContainsFunc(names, func(name string) bool {
		q.Name = name
		return m.allows(q, host, allowIfNoRule)
	})
}

func (m model) selected(f Filter) (rules []Rule) {
	for _, r := range m {
		pattern := (f.Kind <= kmsg.ACLResourcePatternTypeMatch || f.Kind == r.Kind) && (f.Name == nil || *f.Name == r.Name)
		if f.Kind == kmsg.ACLResourcePatternTypeMatch && f.Name != nil {
			pattern = modelCovers(r, r.Type, *f.Name)
		}
		if pattern && (f.Type == 1 || f.Type == r.Type) && (f.Operation == 1 || f.Operation == r.Operation) &&
			(f.Permission == 1 || f.Permission == r.Permission) &&
			(f.Principal == nil || *f.Principal == r.Principal) && (f.Host == nil || *f.Host == r.Host) {
			rules = append(rules, r)
		}
	}
	return rules
}

type generator struct{ *rand.Rand }

func pick[T any](g generator, values ...T) T { return values[g.IntN(len(values))] }

func (g generator) name() (name string) {
	for range 1 + g.IntN(4) {
		name += pick(g, "a", "a", "a", "b", "b", "é", "*")
	}
	return name
}

func (g generator) pattern() Pattern {
	return Pattern{pick(g, topic, topic, kmsg.ACLResourceTypeGroup), pick(g, Literal, Prefixed), g.name()}
}

func (g generator) entry() Entry {
	return Entry{
		Principal:  pick(g, "User:a", "User:a", "User:b:c", "User:*", "user:a", "Group:*"),
		Host:       pick(g, "*", "*", "10.0.0.1", "10.0.0.9/8", "::ffff:10.1.0.0/112", "2001:db8:0:0:0:0:0:1", "::/0", "name"),
		Operation:  all + kmsg.ACLOperation(g.IntN(10)),
		Permission: pick(g, Allow, Allow, Deny),
	}
}

func (g generator) filter() Filter {
	e := g.entry()
	return Filter{
		Type: pick(g, 1, topic), Kind: kmsg.ACLResourcePatternType(1 + g.IntN(4)), Name: pick(g, nil, new(g.name())),
		Principal: pick(g, nil, &e.Principal), Host: pick(g, nil, &e.Host),
		Operation: pick(g, 1, e.Operation), Permission: pick(g, 1, e.Permission),
	}
}

// change replaces the entries of a pattern by none, by a few, or by enough for an index.
func (g generator) change(s *Set, m model) (*Set, model) {
	p := g.pattern()
	if len(m) > 0 && g.IntN(2) == 0 {
		p = pick(g, m...).Pattern
	}
	m = slices.DeleteFunc(slices.Clone(m), func(r Rule) bool { return r.Pattern == p })
	var entries []Entry
	for range pick(g, 0, 0, 1, 2, 3, 2*indexFrom) {
		entries = append(entries, g.entry())
		m = append(m, Rule{p, entries[len(entries)-1]})
	}
	return s.With(p, entries), m
}

func (g generator) compare(t *testing.T, s *Set, m model) {
	t.Helper()
	policy, host := Policy{AllowIfNoRule: g.IntN(2) == 0}, pick(g, hostsOf("*")...)
	q := Question{
		Principal: Principal{"User", pick(g, "a", "b:c", "d")}, Operation: read + kmsg.ACLOperation(g.IntN(9)),
		Type: g.pattern().Type, Name: pick(g, g.name(), g.name(), g.name(), ""),
	}
	q.Host, _ = netip.ParseAddr(host)
	d := policy.Decide(s, q)
	if want := m.allows(q, host, policy.AllowIfNoRule); d.Allowed != want {
		t.Fatalf("%+v: got %t because %s\n%v", q, d.Allowed, policy.Reason(d), m)
	}
	if r, ok := d.Rule(); ok && (!slices.Contains(m, r) || (model{r}).allows(q, host, false) != d.Allowed) {
		t.Fatalf("%+v: %s is not the reason", q, r)
	}
	if got := policy.AllowsSome(s, q); got != m.allowsSome(q, host, policy.AllowIfNoRule) {
		t.Fatalf("%+v, %+v: AllowsSome is %t\n%v", q, policy, got, m)
	}
	f := g.filter()
	byText := func(a, b Rule) int { return cmp.Compare(a.String(), b.String()) }
	got, want := slices.SortedFunc(slices.Values(s.Select(f)), byText), slices.SortedFunc(slices.Values(m.selected(f)), byText)
	if !slices.Equal(got, want) || s.Len() != len(m) {
		t.Fatalf("%+v selects %v of %d, want %v of %d", f, got, s.Len(), want, len(m))
	}
}

func TestAgainstTheModel(t *testing.T) {
	for seed := range seedtest.RangeShort(t, 150, 20) {
		g := generator{rand.New(rand.NewPCG(seed, 1))}
		s, m := new(Set), model(nil)
		for range 40 {
			older, olderModel := s, m
			s, m = g.change(s, m)
			g.compare(t, older, olderModel) // a set never changes
			g.compare(t, s, m)
		}
		for _, r := range m {
			s = s.With(r.Pattern, nil)
		}
		if root := s.byType[topic]; s.Len() != 0 || root != nil && len(root.children) > 0 {
			t.Fatalf("seed %d: an emptied set keeps %d rules in %+v", seed, s.Len(), root)
		}
	}
}
