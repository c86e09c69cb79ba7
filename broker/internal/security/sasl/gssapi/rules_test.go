package gssapi

import (
	"strings"
	"testing"

	"gregor/internal/login/kerberos"
)

func userOf(list, principal string) (string, error) {
	rules, err := ParseRules(strings.Split(list, ","), "HOME")
	if err != nil {
		return "", err
	}
	p, err := kerberos.ParsePrincipal(principal, "HOME")
	if err != nil {
		return "", err
	}
	return rules.Apply(p)
}

func TestRules(t *testing.T) {
	const partner = `RULE:[1:$1@$0](.*@PARTNER)s/@.*//`
	for _, c := range []struct{ rules, principal, user, problem string }{
		{"DEFAULT", "kafka/host@HOME", "kafka", ""},
		{partner + "L,DEFAULT", "Ann@PARTNER", "ann", ""},
		{partner + "/U,DEFAULT", "Ann@PARTNER", "ANN", ""},
		{partner + "/U,DEFAULT", "Ann@HOME", "Ann", ""},
		{"RULE:[2:$1@$0](etl@PARTNER)s/.*/loader/", "etl/host@PARTNER", "loader", ""},
		{"RULE:[1:x],RULE:[2:$2-$1]/L", "a/B@R", "b-a", ""},
		{"RULE:[1:$1]s/a/o/", "banana", "bonana", ""},
		{"RULE:[1:$1]s/a/o/g", "banana", "bonono", ""},
		{"RULE:[1:$1]s/.*/svc/", "banana", "svc", ""},
		{"RULE:[1:$1]s/(.)(.*)/$2_$1x/", "abc", "bc_ax", ""},
		{"RULE:[2:$1.$2]", "a$2/b", "a$2.b", ""},
		{"DEFAULT", "ann@home", "", "no rule"},
		{partner, "ann@PARTNER.OTHER", "", "no rule"},
		{"RULE:[1:$1]()", "ann", "", "no rule"},
		{partner, `admin\@x@PARTNER`, "", "neither"},
		{"DEFAULT", "a/b/c", "", "neither"},
		{"RULE:[1:$1@$0],DEFAULT", "ann", "", "contain / or @"},
		{"RULE:[1:$1]s/.*//", "ann", "", "empty"},
		{"DEFAULT,RULE:[1:$2]", "ann", "", "rule 2: the format"},
		{"RULE:[1:$1]s/(?=a)//", "ann", "", "RE2"},
		{`RULE:[1:$1]s/a/\/`, "ann", "", "backslash"},
		{"RULE:[1:$1] DEFAULT", "ann", "", "commas"},
	} {
		user, err := userOf(c.rules, c.principal)
		if want(t, err, c.problem); user != c.user {
			t.Errorf("%+v: got %q and %v", c, user, err)
		}
	}
}

func FuzzRules(f *testing.F) {
	f.Add(`RULE:[2:$1@$0](.*@R)s/(.*)@.*/$1/g/L,DEFAULT`, "a/b@R")
	f.Fuzz(func(t *testing.T, rules, principal string) {
		if user, err := userOf(rules, principal); err == nil && (user == "" || strings.ContainsAny(user, "/@")) {
			t.Errorf("got the user %q", user)
		}
	})
}
