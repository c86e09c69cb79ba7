package main

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"gregor/broker"
	"gregor/cmd/gregor/internal/clitest"
	"gregor/internal/config"
)

func TestCommandsLockTheNodesOutOnlyByForce(t *testing.T) {
	sh := newShell(t)
	create := "security init secure --data-dir data"
	for i, address := range unusedAddresses(t, 3) {
		create += fmt.Sprintf(" --broker %d=%s", i+1, address)
	}
	sh.expect(0, create)
	var starts errgroup.Group
	for _, id := range []string{"1", "2", "3"} {
		file, err := config.ReadFile("secure/broker-" + id + "/server.properties")
		clitest.Check(t, err)
		file.Values["log.dirs"], file.Values["controlled.shutdown.enable"] = "data-"+id, "false"
		b, err := broker.New(broker.Config{Settings: file.Values})
		clitest.Check(t, err)
		starts.Go(func() error { return b.Start(t.Context()) })
		t.Cleanup(func() { clitest.Check(t, b.Shutdown(context.Background())) })
	}
	clitest.Check(t, starts.Wait())
	const running = " --timeout 2m -F secure/admin.properties"

	sh.expect(1, "user delete broker --yes"+running, "the cluster falls apart", "--force")
	sh.expect(1, "user add broker --replace --generate"+running, "give every node the new one first")
	sh.write("same", regexp.MustCompile(` password="(\w+)"`).FindStringSubmatch(sh.read("secure/broker-1/server.properties"))[1])
	const same = "user add broker --replace --password-file same"
	sh.expect(0, same+running)
	sh.expect(1, same+" --mechanism SCRAM-SHA-256"+running, "must keep this mechanism")
	sh.write("other", "other")
	sh.write("state.yaml", "users:\n  - {name: broker, password-file: other}\n")
	sh.expect(1, "apply -f state.yaml"+running, "--force")
	sh.expect(3, "apply -f state.yaml --check"+running)
	sh.expect(0, "user delete broker --dry-run --force"+running, "warning: the nodes log in at each other")
}

func TestRightsOfADeletedUser(t *testing.T) {
	sh := newShell(t)
	sh.expect(0, "security init secure")
	running := sh.serve()
	sh.expect(0, "user add alice --generate"+running, "No ACL applies to it yet")
	sh.expect(0, "security acl create --user alice --user bob --operation read --topic pay"+running)
	sh.expect(0, "security quota set --user alice --client-id etl producer_byte_rate=1024"+running)
	sh.expect(0, "user delete alice --yes"+running, "Keeps the ACL User:alice ALLOW READ", "Keeps the quota", "--with-rights")
	sh.expect(0, "user add alice --generate"+running, "It has the ACL User:alice ALLOW READ", "producer_byte_rate=1024")
	sh.expect(0, "user delete alice --yes"+running)
	sh.expect(0, "user delete alice --yes --if-exists --with-rights"+running, "1 ACL and 1 quota")
	if out := sh.expect(0, "user add alice --generate"+running); strings.Contains(out, "It has") {
		t.Errorf("the new user has inherited something:\n%s", out)
	}
	sh.expect(0, "security acl list"+running, "User:bob")

	sh.expect(0, "security acl create --user alice --operation write --topic pay --deny"+running)
	sh.expect(0, "user delete alice --yes --with-rights"+running, "Keeps the ACL User:alice DENY WRITE")
	sh.expect(0, "security acl list"+running, "User:alice")
}

func TestPruneTakesRightsAwayAndOpensNothing(t *testing.T) {
	for _, open := range []string{"false", "true"} {
		t.Run(open, func(t *testing.T) {
			sh := newShell(t)
			sh.expect(0, "security init secure")
			sh.write("secure/server.properties", sh.read("secure/server.properties")+"allow.everyone.if.no.acl.found="+open+"\n")
			running := sh.serve()
			sh.write("pw", "password")
			apply := func(code int, topics, flags string, want ...string) {
				t.Helper()
				sh.write("state.yaml", "users:\n  - {name: web, password-file: pw}\n"+
					"acls:\n  - {user: web, operation: write, topic: ["+topics+"]}\n")
				sh.expect(code, "apply -f state.yaml "+flags+running, want...)
			}
			apply(0, "orders, payments", "")
			sh.expect(0, "security acl create --user web --operation read --topic secret --deny"+running)
			sh.expect(0, "security acl create --user other --operation read --topic logs"+running)
			apply(0, "orders, payments", "--check")
			apply(3, "orders", "--check", "TOPIC payments", "--prune")
			apply(0, "orders", "")
			const explain = "security acl explain --user web --operation write --topic payments"
			sh.expect(0, explain+running, "ALLOWED")
			apply(0, "orders", "--prune", "remove acl User:web")
			apply(0, "orders", "--check --prune")
			sh.expect(0, explain+running, "DENIED")
			list := sh.expect(0, "security acl list"+running, "secret", "logs", "orders")
			if strings.Contains(list, "keeps-this-closed") != (open == "true") {
				t.Errorf("got\n%s", list)
			}
		})
	}
}

func TestApplyReplacesItsOwnPasswordLast(t *testing.T) {
	sh := newShell(t)
	sh.expect(0, "security init secure")
	running := sh.serve()
	sh.write("pw", "next")
	sh.write("state.yaml", "topics:\n  - {name: orders}\nusers:\n  - {name: admin, password-file: pw}\n"+
		"acls:\n  - {user: web, operation: write, topic: orders}\n")
	if out := sh.expect(0, "apply -f state.yaml"+running, "Made 3 changes."); strings.Contains(out, "warning") {
		t.Errorf("got\n%s", out)
	}
}
