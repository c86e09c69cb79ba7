package adopt

import (
	"fmt"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/security/acl"
	"gregor/broker/internal/security/acl/aclstore"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/internal/meta/kraft"
)

func someSecurity() kraft.Security {
	const topic, group, literal, prefixed, read, deny, allow = 2, 3, 3, 4, 3, 2, 3
	entry := func(resourceType, pattern, permission int8, name, principal string) kraft.ACL {
		return kraft.ACL{
			ResourceType: resourceType, PatternType: pattern, Operation: read, Permission: permission,
			ResourceName: name, Principal: principal, Host: "*",
		}
	}
	return kraft.Security{
		ACLs: []kraft.ACL{
			entry(topic, literal, allow, "orders", "User:alice"), entry(topic, literal, deny, "orders", "User:O'Neil"),
			entry(group, prefixed, deny, "team a", "User:*"),
		},
		Credentials: []kraft.Credential{
			{User: "a/b c", Mechanism: 2, Salt: []byte{1}, StoredKey: []byte{2}, ServerKey: []byte{3}, Iterations: 4096},
		},
		Tokens: []kraft.Token{
			{ID: "id", Owner: "User:a", Requester: "User:b", Renewers: []string{"User:c"}, IssuedMs: 1, ExpiryMs: 2, MaxMs: 3},
		},
	}
}

// adopted returns a tree that has imported s, and a quota of its SCRAM user.
func adopted(t *testing.T, s kraft.Security) meta.Tree {
	t.Helper()
	in := &inspection{plan: &Plan{KRaft: true}}
	in.planQuotas([]kraft.Quota{
		{Entity: map[string]*string{"user": new("a/b c")}, Values: map[string]float64{"producer_byte_rate": 5}},
	})
	in.planSecurity(s)
	tree, err := meta.OpenLocal(filepath.Join(t.TempDir(), meta.FileName))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { tree.Close() })
	if err := controller.Adopt(t.Context(), tree, 1, in.plan.Adoption()); err != nil {
		t.Fatal(err)
	}
	return tree
}

func TestSecurityThereAndBack(t *testing.T) {
	want := someSecurity()
	want.ACLs = append(want.ACLs, want.ACLs[2])
	want.ACLs[3].ResourceName = "team/../b" // which ZooKeeper cannot hold
	l, w := &Leave{Tree: adopted(t, want), Release: "4.4"}, new(kraft.Wanted)
	if err := l.wantSecurity(t.Context(), w, new(Left)); err != nil || !reflect.DeepEqual(*w.Security, want) || w.KeepSecurity {
		t.Errorf("got %+v, keep %t, %v\nwant %+v", w.Security, w.KeepSecurity, err, want)
	}
	if quotas, err := quotasOf(t.Context(), l.Tree); err != nil || len(quotas) != 1 {
		t.Errorf("the user's quota: got %v, %v", quotas, err)
	}
	if _, err := l.script(t.Context(), new(Left)); err == nil || !strings.Contains(err.Error(), "ZooKeeper cannot hold") {
		t.Errorf("export to ZooKeeper: got %v", err)
	}
}

func TestExportKeepsWhatWasNeverImported(t *testing.T) {
	l, w := &Leave{Tree: adopted(t, kraft.Security{})}, new(kraft.Wanted)
	if err := l.Tree.Multi(t.Context(), meta.DeleteOp(securityImportedPath, meta.AnyVersion)); err != nil {
		t.Fatal(err)
	}
	if err := l.wantSecurity(t.Context(), w, new(Left)); err != nil || !w.KeepSecurity {
		t.Errorf("got keep %t, %v", w.KeepSecurity, err)
	}
}

func TestSecurityInTheScriptForZooKeeper(t *testing.T) {
	script, err := (&Leave{Tree: adopted(t, someSecurity())}).script(t.Context(), new(Left))
	for _, want := range []string{
		"create /kafka-acl ''\n", `set /kafka-acl/Topic/orders '{"version":1,"acls":[{"principal":"User:alice"`,
		`"User:O\u0027Neil"`, "set '/kafka-acl-extended/prefixed/Group/team a' '{", "set /delegation_token/tokens/id '{",
		`"SCRAM-SHA-512":"salt=AQ==,stored_key=Ag==,server_key=Aw==,iterations=4096"`,
	} {
		if !strings.Contains(script, want) {
			t.Errorf("the script lacks %s (error %v):\n%s", want, err, script)
		}
	}
}

func TestACLsThatAreNotUnderstoodStopTheMove(t *testing.T) {
	s := someSecurity()
	in := &inspection{plan: &Plan{}}
	s.ACLs[1].Operation = 99
	if in.planSecurity(s); !strings.Contains(fmt.Sprint(in.plan.Err()), "is not understood") {
		t.Errorf("import: got %v", in.plan.Err())
	}
	l := &Leave{Tree: adopted(t, someSecurity())}
	path := aclstore.Path(acl.Pattern{Type: 2, Kind: acl.Literal, Name: "orders"})
	if err := l.Tree.Multi(t.Context(), meta.SetOp(path, []byte("{"), meta.AnyVersion)); err != nil {
		t.Fatal(err)
	}
	if err := l.wantSecurity(t.Context(), new(kraft.Wanted), new(Left)); !strings.Contains(fmt.Sprint(err), path) {
		t.Errorf("export: got %v", err)
	}
}

func TestExportWeakensNoDenial(t *testing.T) {
	for _, c := range []struct{ release, host, want string }{
		{"4.4", "2001:db8::1", "2001:db8:0:0:0:0:0:1"},
		{"3.9", "::ffff:10.0.0.1", "10.0.0.1"},
		{"4.3", "10.0.0.1/32", "10.0.0.1"},
		{"4.4", "10.0.0.0/8", "10.0.0.0/8"},
		{"3.9", "a-name", "a-name"},
		{"4.3", "10.0.0.0/8", ""},
		{"", "10.0.0.0/8", ""},
	} {
		deny := someSecurity().ACLs[1]
		deny.Host = c.host
		l, w := &Leave{Tree: adopted(t, kraft.Security{ACLs: []kraft.ACL{deny}}), Release: c.release}, new(kraft.Wanted)
		switch err := l.wantSecurity(t.Context(), w, new(Left)); {
		case c.want == "":
			if !strings.Contains(fmt.Sprint(err), c.host) {
				t.Errorf("%+v: got %v, want a refusal", c, err)
			}
		case err != nil || w.Security.ACLs[0].Host != c.want:
			t.Errorf("%+v: got %+v, %v", c, w.Security, err)
		}
	}
}

func TestTheScriptIsForKafka3WhateverTheRelease(t *testing.T) {
	s := someSecurity()
	s.ACLs[0].Operation = int8(api.TwoPhaseCommit)
	script, err := (&Leave{Tree: adopted(t, s), Release: "4.4"}).script(t.Context(), new(Left))
	if err != nil || strings.Contains(script, "TwoPhaseCommit") {
		t.Errorf("got %v:\n%s", err, script)
	}
}

func TestAnImportWithoutTheACLsOpensNothing(t *testing.T) {
	for _, open := range []bool{false, true} {
		settings := []config.Layer{{Values: map[string]string{
			"authorizer.class.name": config.StandardAuthorizer, "allow.everyone.if.no.acl.found": fmt.Sprint(open),
		}}}
		plan := newFixture(t).inspect(Options{Settings: settings})
		if (plan.Err() != nil) != open {
			t.Errorf("allow.everyone.if.no.acl.found=%t: got %v", open, plan.Err())
		}
	}
}
