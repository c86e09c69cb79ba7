package accessview

import (
	"net"
	"net/netip"
	"strings"
	"testing"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/security/acl"
	"gregor/broker/internal/security/audit"
	"gregor/wire"
)

// parse reads "permission principal operation type name host". A name that ends in + is a prefix.
func parse(t *testing.T, text string) acl.Rule {
	t.Helper()
	f := append(strings.Fields(text), "*")
	a := ACL{Permission: f[0], Principal: "User:" + f[1], Operation: f[2], ResourceType: f[3], Host: f[5]}
	var prefixed bool
	if a.ResourceName, prefixed = strings.CutSuffix(f[4], "+"); prefixed {
		a.PatternType = "prefixed"
	}
	r, err := a.rule()
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func setOf(t *testing.T, rules string) *acl.Set {
	set, entries := new(acl.Set), map[acl.Pattern][]acl.Entry{}
	for text := range strings.FieldsFuncSeq(rules, func(r rune) bool { return r == ';' }) {
		r := parse(t, text)
		entries[r.Pattern] = append(entries[r.Pattern], r.Entry)
		set = set.With(r.Pattern, entries[r.Pattern])
	}
	return set
}

func TestWarnings(t *testing.T) {
	const mine = "allow me alter cluster kafka-cluster"
	for _, tc := range []struct {
		rules, edit string
		open, super bool
		want        []string // a part of each warning
	}{
		{rules: mine, edit: "-" + mine, want: []string{"locks you out"}},
		{rules: mine, edit: "-" + mine, super: true},
		{rules: mine + ";allow me all cluster kafka-cluster", edit: "-" + mine},
		{rules: mine, edit: "+" + mine, want: []string{"exists already"}},
		{rules: mine, edit: "+deny * all cluster kafka-cluster", want: []string{"locks you out"}},
		{rules: mine, edit: "+deny me alter cluster kafka-cluster 10.0.0.0/8", want: []string{"locks you out"}},
		{rules: mine, edit: "+deny me alter cluster kafka-cluster 192.0.2.1"},
		{rules: "allow me read topic *", edit: "+deny me all topic pay+", want: []string{"lose READ, DESCRIBE on"}},
		{
			open: true, edit: "+allow bob describe cluster kafka-cluster",
			want: []string{"locks you out", "first ACL"},
		},
		{open: true, rules: "allow bob read topic t", edit: "-allow bob read topic t", want: []string{"last ACL"}},
		{open: true, rules: "allow bob read topic t;allow bob read topic t+", edit: "-allow bob read topic t"},
		{edit: "+allow * read topic t", want: []string{"not logged in"}},
		{edit: "+allow bob read topic pay*", want: []string{"wildcard only"}},
		{edit: "+allow bob write group g", want: []string{"never matches"}},
	} {
		me := acl.Question{Principal: acl.Principal{Type: "User", Name: "me"}, Host: netip.MustParseAddr("10.1.2.3")}
		policy := &acl.Policy{AllowIfNoRule: tc.open, SuperUsers: map[acl.Principal]bool{me.Principal: tc.super}}
		got, err := edit{parse(t, tc.edit[1:]), tc.edit[0] == '+'}.judge(policy, setOf(t, tc.rules), me)
		ok := err == nil && len(got.Warnings) == len(tc.want) &&
			got.LocksOut == (len(tc.want) > 0 && tc.want[0] == "locks you out")
		for i := 0; ok && i < len(tc.want); i++ {
			ok = strings.Contains(got.Warnings[i], tc.want[i])
		}
		if !ok {
			t.Errorf("%+v: got %q, locks out %t, error %v", tc, got.Warnings, got.LocksOut, err)
		}
	}
}

func TestOnlyTheNodesUserCountsAsANode(t *testing.T) {
	remote := &net.TCPAddr{IP: net.IPv4(10, 1, 2, 3)}
	c := Config{
		NodeUser: func() string { return "node" },
		Connections: func() []wire.Connection {
			return []wire.Connection{
				{User: "User:ops", FromBroker: true, Remote: remote}, {User: "User:node", FromBroker: true, Remote: remote},
			}
		},
	}
	const ops, node = "allow ops all cluster kafka-cluster", "allow node all cluster kafka-cluster"
	before := setOf(t, ops+";"+node)
	if got := c.nodesLoseRight(new(acl.Policy), before, setOf(t, node)); got != "" {
		t.Errorf("without the right of ops: %s", got)
	}
	if got := c.nodesLoseRight(new(acl.Policy), before, setOf(t, ops)); !strings.Contains(got, "as User:node") {
		t.Errorf("without the right of the nodes: %q", got)
	}
}

func TestDenialOffersNoMoreThanWasAskedFor(t *testing.T) {
	rules := setOf(t, "allow bob read topic open;deny bob all topic secret+")
	for _, tc := range []struct{ user, topic, want string }{
		{"bob", "t", "add allow bob read topic t"},
		{"ANONYMOUS", "t", "add allow ANONYMOUS read topic t 10.1.2.3"},
		{"bob", "secret-1", "remove deny bob all topic secret+"},
		{"bob", "open", "allowed"},
		{"bob", "*", ""},
		{"*", "t", ""},
		{"bob", "", ""},
		{"bob", "cut short...", ""},
		{"bob", "\xff", ""},
	} {
		d := denialOf(audit.RecentDenial{Denial: audit.Denial{
			Client:    audit.Client{Address: &net.TCPAddr{IP: net.IPv4(10, 1, 2, 3)}},
			Principal: "User:" + tc.user, Operation: api.Read, ResourceType: api.Topic("").Type, ResourceName: tc.topic,
		}}, &acl.Policy{}, rules)
		verb, rule, _ := strings.Cut(tc.want, " ")
		is := func(a *ACL, wanted bool) bool {
			return (a != nil) == wanted && (a == nil || *a == aclOf(parse(t, rule)))
		}
		if d.AllowedNow != (verb == "allowed") || !is(d.Fix, verb == "add") || !is(d.DeniedBy, verb == "remove") {
			t.Errorf("%+v: allowed %t, fix %v, denied by %v", tc, d.AllowedNow, d.Fix, d.DeniedBy)
		}
	}
}
