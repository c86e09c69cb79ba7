package acl

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
)

func aliceWrites(name string) Question {
	return Question{Principal{"User", "alice"}, netip.MustParseAddr("10.0.0.1"), write, topic, name}
}

func TestReasons(t *testing.T) {
	s := new(Set).
		With(Pattern{topic, Prefixed, "a"}, []Entry{{"User:alice", "*", all, Allow}}).
		With(Pattern{topic, Literal, "ab"}, []Entry{{Everyone, "10.0.0.1", write, Deny}}).
		With(Pattern{topic, Literal, "b"}, []Entry{{"User:bob", "*", write, Allow}}).
		WithUnreadable(Pattern{topic, Prefixed, "ac"})
	open := Policy{AllowIfNoRule: true}
	for name, want := range map[string]string{
		"a":   "true: an ACL allows it: ALLOW User:alice ALL on TOPIC prefix a from host *",
		"ab":  "false: an ACL denies it: DENY User:* WRITE on TOPIC ab from host 10.0.0.1",
		"acd": "false: the stored ACLs of TOPIC prefix ac cannot be read",
		"b":   "false: no ACL allows it, and allow.everyone.if.no.acl.found does not apply",
		"c":   "true: the resource has no ACLs, and allow.everyone.if.no.acl.found is true",
	} {
		d := open.Decide(s, aliceWrites(name))
		if got := fmt.Sprintf("%t: %s", d.Allowed, open.Reason(d)); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
		if super := (Policy{SuperUsers: map[Principal]bool{{"User", "alice"}: true}}); !super.Decide(s, aliceWrites(name)).Allowed {
			t.Errorf("%s is denied to a super user", name)
		}
	}
}

func TestNearMisses(t *testing.T) {
	s := new(Set).
		With(Pattern{topic, Literal, "ord*"}, []Entry{{"User:O=b,CN=a", "*", write, Allow}}).
		With(Pattern{topic, Literal, "orders"}, []Entry{
			{"User:cn=a, O=b", "*", write, Allow}, {Everyone, "db1", write, Allow},
			{"User:bob", "*", write, Allow}, {Everyone, "10.0.0.2", read, Allow},
		})
	q := aliceWrites("orders")
	q.Principal.Name = "O=b,CN=a"
	misses := s.NearMisses(q, 10)
	for i, want := range []string{"wildcard", "principal", "not an IP address"} {
		if len(misses) != 3 || !strings.Contains(misses[i].Difference, want) {
			t.Fatalf("got %#v, want %q at %d", misses, want, i)
		}
	}
}

// layouts returns ways to spread n rules. In each, alice may write to the topic team-777.orders.
func layouts(n int) map[string]func() *Set {
	alice := Entry{"User:alice", "*", write, Allow}
	orders := Pattern{topic, Literal, "team-777.orders"}
	onPatterns := func(pattern func(i int) Pattern) func() *Set {
		return func() *Set {
			s := new(Set)
			for i := range n {
				s = s.With(pattern(i), []Entry{alice})
			}
			return s
		}
	}
	onOne := func(entry func(i int) Entry) func() *Set {
		return func() *Set {
			entries := make([]Entry, n)
			for i := range entries {
				entries[i] = entry(i)
			}
			return new(Set).With(orders, append(entries, alice))
		}
	}
	return map[string]func() *Set{
		"one rule":   func() *Set { return new(Set).With(orders, []Entry{alice}) },
		"topics":     onPatterns(func(i int) Pattern { return Pattern{topic, Literal, fmt.Sprintf("team-%d.orders", i)} }),
		"prefixes":   onPatterns(func(i int) Pattern { return Pattern{topic, Prefixed, fmt.Sprint("team-", i)} }),
		"principals": onOne(func(i int) Entry { return Entry{fmt.Sprint("User:", i), "*", write, Allow} }),
		"hosts": onOne(func(i int) Entry {
			return Entry{alice.Principal, fmt.Sprintf("11.%d.%d.%d", i>>16, byte(i>>8), byte(i)), write, Deny}
		}),
	}
}

func TestDecisionsDoNotAllocate(t *testing.T) {
	policy, q := Policy{SuperUsers: map[Principal]bool{{"User", "admin"}: true}}, aliceWrites("team-777.orders")
	for name, build := range layouts(1000) {
		s := build()
		allocations := testing.AllocsPerRun(10, func() {
			if !policy.Decide(s, q).Allowed || !policy.AllowsSome(s, q) {
				t.Errorf("%s: denied", name)
			}
		})
		if allocations > 0 {
			t.Errorf("%s: %v allocations", name, allocations)
		}
	}
}

func BenchmarkDecide(b *testing.B) {
	policy, q := Policy{SuperUsers: map[Principal]bool{{"User", "admin"}: true}}, aliceWrites("team-777.orders")
	for name, build := range layouts(100_000) {
		b.Run(name, func(b *testing.B) {
			s := build()
			b.ReportAllocs()
			for b.Loop() {
				policy.Decide(s, q)
			}
		})
	}
}

// BenchmarkBuild adds the patterns one at a time, each to a new set.
func BenchmarkBuild(b *testing.B) {
	for name, build := range layouts(100_000) {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				build()
			}
		})
	}
}
