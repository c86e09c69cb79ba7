package command_test

import (
	"strings"
	"testing"

	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/acl"
)

const authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"

func words(line string) []string { return strings.Fields(line) }

func TestACLAddListDelete(t *testing.T) {
	c := embedtest.StartBroker(t, authorizer, "super.users=User:ANONYMOUS").Command(acl.Command)
	c.Prints("Dry run", words("add --user eve --operation all --cluster --dry-run")...)
	c.Prints("Added 5 ACLs", words("add --user alice --producer --topic orders --transactional-id tx")...)
	c.Prints("Added 3 ACLs", words("add --user User:CN=bob,O=Acme --consumer --topic ord --group b --prefix")...)
	c.Prints("Added 1 ACL", words("add --user * --deny --operation DescribeConfigs --topic * --host 10.0.0.0/8")...)
	c.Prints("Added 1 ACL", words("add --user alice --operation two-phase-commit --transactional-id tx")...)

	for filter, want := range map[string]int{
		"": 10, "--user eve": 0, "--user alice": 6, "--topic orders": 6, "--topic other": 1, "--prefix": 3, "--deny": 1,
		"--topic orders --allow --operation read,write": 2, "--group b --prefix": 1,
	} {
		if got := strings.Count(c.Output(words("list "+filter)...), "\n") - 1; got != want {
			t.Errorf("list %s: got %d ACLs, want %d", filter, got, want)
		}
	}
	c.Prints("User:CN=bob,O=Acme ALLOW READ GROUP PREFIXED b *", "list")
	c.Prints(`{"resource_type":"TRANSACTIONAL_ID","pattern_type":"LITERAL","resource_name":"tx","principal":"User:alice",`+
		`"host":"*","operation":"TWO_PHASE_COMMIT","permission":"ALLOW"}`, words("list --format json")...)

	c.Previews(words("delete --user alice")...)
	c.Prints("Deleted 3 ACLs", words("delete --topic orders")...)
	c.Prints("Deleted 3 ACLs", words("delete --user alice")...)
	c.Prints("Nothing to change", words("delete --user alice")...)
	c.Prints("Deleted 3 ACLs", words("delete --user CN=bob,O=Acme --consumer --topic ord --group b --prefix")...)
	c.Prints("User:* DENY", "list")
}

func TestACLMistakes(t *testing.T) {
	c := embedtest.StartBroker(t).Command(acl.Command)
	for line, want := range map[string]string{
		"list":                                             "has no authorizer",
		"denied":                                           "has no authorizer",
		"add --user a --producer --topic t":                "has no authorizer",
		"add --producer --topic t":                         "--user is missing",
		"add --user a --topic t":                           "--operation, --producer or --consumer is missing",
		"add --user a --operation read":                    "the resource is missing",
		"add --user a --consumer --topic t":                "needs --group",
		"add --user a --producer --topic t*":               "--prefix",
		"add --user user:a --producer --topic t":           "write alice or User:alice",
		"add --user a --producer --topic t --deny":         "leave out",
		"add --user a --producer --topic t --group g":      "no use for --group",
		"add --user a --producer --topic t --host 1/8":     "not a valid range",
		"explain --user a --producer --topic t --host db1": "would never match",
		"add --user a --operation reed --topic t":          "use one of all, read",
		"add --user a --operation write --group g":         "does not apply to --group",
		"delete --operation read":                          "name the ACLs to delete",
		"delete --topic=":                                  "is empty",
		"delete --user a --operation=":                     "is not known",
	} {
		c.Fails(want, words(line)...)
	}
}

func TestACLWithAHostName(t *testing.T) {
	c := embedtest.StartBroker(t, authorizer, "super.users=User:ANONYMOUS").Command(acl.Command)
	for _, line := range []string{"add --user a --deny --operation read,write --topic t --host db1", "list"} {
		stdout, stderr, err := c.Run(words(line)...)
		if err != nil || strings.Count(stdout, "db1") != 2 || strings.Count(stderr, "keep nobody out") != 1 {
			t.Errorf("%s: %v\n%s%s", line, err, stdout, stderr)
		}
	}
	c.Prints("Deleted 2 ACLs", words("delete --user a --host db1")...)
}

func TestACLExplain(t *testing.T) {
	c := embedtest.StartBroker(t, authorizer, "super.users=User:ANONYMOUS").Command(acl.Command)
	c.Output(words("add --user alice --operation write --topic orders")...)
	c.Output(words("add --user alice --deny --operation all --topic ord --prefix --host 10.0.0.7")...)
	const alice = "explain --user alice --topic orders --operation "
	for line, want := range map[string]string{
		alice + "describe":              "ALLOWED: User:alice DESCRIBE on TOPIC orders\n because an ACL allows it: ALLOW User:alice WRITE",
		alice + "write":                 "does not fit: DENY User:alice ALL on TOPIC prefix ord from host 10.0.0.7 (only for host",
		alice + "write --host 10.0.0.7": "no other ACL can override",
		alice + "read":                  "(another operation)\n to allow it: gregor security acl create --user alice --operation read --topic orders -b " + c.Flags[1] + "\n",
		alice + "read --format json":    `"allowed":false,"reason":"no ACL allows it"`,

		"explain --user Alice --topic orders --operation write": "the principal differs in case",
		"explain --user ANONYMOUS --cluster --operation alter":  "super.users",
		"explain --user bob --consumer --topic t --group g":     "--operation read --group g",
	} {
		c.Prints(want, words(line)...)
	}
	c.Fails("one operation", words(alice+"all")...)
}

func TestACLDeniedNeedsTheRightToDescribe(t *testing.T) {
	b := embedtest.StartBroker(t, authorizer, "allow.everyone.if.no.acl.found=true")
	c := b.Command(acl.Command)
	c.Output(words("add --user alice --operation read --group billing\x1b")...)
	for range 2 {
		_, _ = b.Admin.FetchOffsets(t.Context(), "billing\x1b") // is denied
	}
	c.Prints(`2 User:ANONYMOUS 127.0.0.1 kgo DESCRIBE GROUP billing\x1b no ACL allows it, and allow.everyone`, "denied")
	c.Prints("[]", words("denied --user alice --format json")...)

	c.Output(words("add --user alice --operation all --cluster")...)
	for _, line := range []string{"denied", "list", "explain --user alice --cluster --operation alter"} {
		c.Fails("User:ANONYMOUS needs DESCRIBE on the cluster", words(line)...)
	}
}
