package config

import (
	"slices"
	"strings"
	"testing"
)

const withAuthorizer = authorizerClass + "=" + StandardAuthorizer + "\n"

func TestKafkasAuthorizersEnableACLs(t *testing.T) {
	for _, class := range []string{
		StandardAuthorizer, "kafka.security.authorizer.AclAuthorizer ", "kafka.security.auth.SimpleAclAuthorizer\r",
	} {
		s, report, err := fromFile(t, authorizerClass+"="+class+"\nsuper.users= User:a ; User:CN=b,O=c;\n"+allowIfNoACL+"=TRUE")
		if err != nil || len(report.Notes)+len(report.Warnings) > 0 {
			t.Fatalf("%s: got %v, %v", class, report, err)
		}
		a := s.Authorization
		if !a.Enabled || !a.AllowIfNoACL || !slices.Equal(a.SuperUsers, []string{"User:a", "User:CN=b,O=c"}) {
			t.Errorf("%s: got %+v", class, a)
		}
	}
}

func TestMistakesInAuthorization(t *testing.T) {
	wantRejected(t, withAuthorizer+"super.users=User:a;admin", "super.users", "write User:admin")
	wantRejected(t, withAuthorizer+aclZooKeeper+"=other:2181", aclZooKeeper, "differs from zookeeper.connect")
	for users, want := range map[string]string{
		"User:a, User:b": "semicolons", "user:a": "write User:a", "User:*": "no wildcard",
	} {
		_, report, err := fromFile(t, withAuthorizer+"super.users="+users)
		if err != nil || len(report.Warnings) != 1 || !strings.Contains(report.Warnings[0].Text, want) {
			t.Errorf("%s: got %v, %v; want a warning with %q", users, report.Warnings, err, want)
		}
	}
	if _, report, _ := fromFile(t, "super.users=User:a"); len(report.Notes) != 1 {
		t.Errorf("super.users without an authorizer: got %v, want a note", report.Notes)
	}
}
