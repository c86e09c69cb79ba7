package main

import (
	"strings"
	"testing"

	"gregor/internal/config"
)

func TestCommandsWarnOfAccessThatIsStillDeclared(t *testing.T) {
	sh := newShell(t)
	sh.write("secret", "old")
	sh.write("state.yaml", `
schemas: [{subject: s, schema: '"int"'}]
users: [{name: alice, password-file: secret}, {name: bob, password-file: secret}]
acls: [{user: [alice, bob], operation: describe-configs, cluster: true}]`)
	flags := []string{"--apply", "state.yaml", "--data-dir", t.TempDir(), "--set", "super.users=User:ANONYMOUS",
		"--set", "authorizer.class.name=" + config.StandardAuthorizer, "--set", "gregor.http.allow.anonymous=true"}
	s, at := startDev(t, nil, flags...)
	revoke := func(user string, warns bool) {
		t.Helper()
		for _, command := range []string{
			"user add --generate --replace ", "acl delete --yes --user ", "user delete --dry-run ",
		} {
			code, _, errs := call(nil, strings.Fields(command+user+" --timeout 2m -b "+at.BootstrapServers)...)
			if code != 0 || strings.Contains(errs, "gregor.apply.file") != warns {
				t.Errorf("%s%s has ended with %d: %s", command, user, code, errs)
			}
		}
	}
	revoke("alice", true)
	sh.write("state.yaml", "users: [{name: alice, password-file: secret}]")
	revoke("bob", false)
	s.end(t, 0)
	if want := `"registry change" by.principal=Broker:self`; !strings.Contains(s.log.String(), want) {
		t.Errorf("want %s in\n%s", want, s.log)
	}

	s, _ = startDev(t, nil, flags...)
	s.end(t, 0)
	if want := "state.yaml:1: user alice, password: (hidden) -> (hidden) would give back"; !strings.Contains(s.log.String(), want) {
		t.Errorf("want %s in\n%s", want, s.log)
	}
}

func TestSecurityCheckCountsDeclaredUsers(t *testing.T) {
	sh := newShell(t)
	sh.write("secret", "secret")
	sh.write("state.yaml", "users: [{name: admin, password-file: secret}]")
	sh.write("file", `listeners=SASL_PLAINTEXT://127.0.0.1:0
inter.broker.listener.name=SASL_PLAINTEXT
sasl.enabled.mechanisms=SCRAM-SHA-512
gregor.apply.file=state.yaml
super.users=User:admin
authorizer.class.name=`+config.StandardAuthorizer)
	sh.expect(0, "security check file", "can log in")
}
