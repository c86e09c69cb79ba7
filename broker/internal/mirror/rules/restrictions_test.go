package rules

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/security/acl"
)

func denyWrites(principal string) acl.Rule {
	return acl.Rule{
		Pattern: acl.Pattern{Type: kmsg.ACLResourceTypeTopic, Kind: acl.Prefixed, Name: "shop."},
		Entry:   acl.Entry{Principal: principal, Host: "*", Operation: kmsg.ACLOperationWrite, Permission: acl.Deny},
	}
}

func TestRestrictionsBecomePolicy(t *testing.T) {
	now, both := time.UnixMilli(1e12), []acl.Rule{denyWrites(acl.Everyone), denyWrites("User:a")}
	fresh := Remember(link.Restrictions{}, ACLPlan{Add: both}, false, now)
	for name, c := range map[string]struct {
		got  link.Restrictions
		want []acl.Rule
	}{
		"an hour later":  {Remember(fresh, ACLPlan{}, false, now.Add(time.Hour)), both},
		"a day later":    {Remember(fresh, ACLPlan{}, false, now.Add(closingWindow)), both[:1]},
		"the first copy": {Remember(link.Restrictions{}, ACLPlan{Add: both}, true, now), both[:1]},
		"lifted":         {Remember(fresh, ACLPlan{Remove: both}, false, now), nil},
	} {
		if got := InForce(c.got, both); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
	full := Remember(fresh, ACLPlan{Add: slices.Repeat(both, 5000)}, false, now)
	if size := len(link.Encode(full)); size > maxRestrictionBytes || full.OverflowAt == 0 {
		t.Errorf("%d bytes, overflow at %d", size, full.OverflowAt)
	}
}

func TestADenyIsNarrowedToWhatHasNotMoved(t *testing.T) {
	move := NewMove([]string{"shop.a"}, []string{"shop", "shop.b", "shops"}, new(acl.Policy), nil)
	plan := PlanACLs([]acl.Rule{denyWrites("User:a")}, nil, nil, move)
	if len(plan.Add) != 1 || plan.Add[0].Name != "shop.b" || plan.Add[0].Kind != acl.Literal || len(plan.Withheld) != 1 {
		t.Errorf("%+v", plan)
	}
}

func TestStoredFormOfRestrictions(t *testing.T) {
	now, local := time.UnixMilli(7), map[string]string{"a": "secret"}
	deletion := PlanEntries(nil, local, []string{EntryDigest("a", "secret")}, func(string) bool { return false })
	got := link.Encode([]any{
		Remember(link.Restrictions{}, ACLPlan{Add: []acl.Rule{denyWrites("User:a")}}, false, now),
		RememberUsers(link.Users{}, deletion, local, now),
	})
	const want = `{"version":1,"value":[{"acls":[{"at":7,"type":2,"kind":4,"name":"shop.","principal":"User:a","host":"*",` +
		`"operation":4,"permission":2}]},{"owned":["XU38Xlipe9VJXecf"],"deleted":{"a":{"at":7,"credentials":"secret"}}}]}`
	if string(got) != want {
		t.Errorf("stored as %s", got)
	}
}
