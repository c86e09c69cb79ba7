package command_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/apply"
	"gregor/cmd/gregor/internal/command/mirror"
	"gregor/cmd/gregor/internal/command/schemas"
)

const wholeState = `
topics:
  - {name: orders, partitions: 2, config: {retention.ms: 7d, min.cleanable.dirty.ratio: 0.50, cleanup.policy: [compact, delete]}}
  - {name: a-later, config: {gregor.deliver.to: b-later, gregor.deliver.after.ms: 1s}}
  - {name: b-later, config: {gregor.deliver.to: mail, gregor.deliver.after.ms: 1s}}
queues:
  - {name: mail, group: senders, partitions: 2, deliveries: 8, backoff: 5s, config: {gregor.retention.groups: billing}}
  - {name: mail, group: auditors}
  - {name: sms, group: senders}
schemas:
  - {subject: unit, schema: '{"type":"enum","name":"Unit","symbols":["A"]}'}
  - {subject: unit, schema: '{"type":"enum","name":"Unit","symbols":["B"]}', compatibility: none}
  - subject: orders-value
    reference: Unit=unit
    schema: |
      {"type":"record","name":"Order",
       "fields":[{"name":"unit","type":"Unit"}]}
acls:
  - {user: [alice, "*"], consumer: true, topic: ord, group: billing, prefix: true}
  - {user: bob, operation: alter, cluster: true, deny: true, host: 10.0.0.1}
  - {user: ["Doe, Jo"], operation: read, group: ["a,b"]}
  - {user: "CN=a,OU=b", operation: read, topic: mail}
quotas:
  - {user: alice, client-id: <default>, config: {producer_byte_rate: 1MiB}}
  - {ip: "2001:db8::1", config: {connection_creation_rate: 20}}
`

func startForApply(t *testing.T, state string) clitest.Command {
	b := embedtest.StartBroker(t, authorizer, "super.users=User:ANONYMOUS",
		"gregor.registry.listener=127.0.0.1:0", "gregor.http.behind.tls.proxy=true")
	c := b.Command(apply.Command)
	c.Flags, c.Stdin = append(c.Flags, "--timeout", "2m"), state
	return c
}

func TestApplyRepeatsAndExports(t *testing.T) {
	t.Parallel()
	c := startForApply(t, wholeState)
	c.Prints("create topic dlq.mail partitions=1", "-f", "-", "--dry-run")
	if got := c.Output("--export"); got != "topics: []\n" {
		t.Fatalf("a dry run has left\n%s", got)
	}
	c.Prints("create schema unit version 2", "-f", "-")
	c.Prints("Nothing to change.", "-f", "-")
	wantDrift(t, c)
	exported := c.Output("--export")
	for _, want := range []string{"billing,senders,auditors", "backoff: 5s", "Unit=unit:2", "deny: true", "1048576"} {
		if !strings.Contains(exported, want) {
			t.Errorf("%q is not in\n%s", want, exported)
		}
	}
	for _, c.Stdin = range []string{exported, c.Output("--export", "--format", "json"), "topics: [{name: orders}]"} {
		c.Prints("Nothing to change.", "-f", "-")
	}
	other := startForApply(t, exported)
	other.Output("-f", "-")
	wantDrift(t, other)
	if got := other.Output("--export"); got != exported {
		t.Errorf("the copy has\n%s\nand the original\n%s", got, exported)
	}
}

func TestApplyOfRefusedFileChangesNothing(t *testing.T) {
	t.Parallel()
	c := startForApply(t, `{topics: [{name: old}], schemas: [{subject: s, schema: '"int"'}]}`)
	c.Output("-f", "-")
	before := c.Output("--export")
	for text, want := range map[string]string{
		"topics:\n- name: a\n  config:\n    retension.ms: 1":    "stdin:6: ",
		"topics:\n- name: old\n  config:\n    segment.ms: soon": "stdin:6: ",
		"topics: [{name: a, replication-factor: 3}]":            `stdin:3: topic "a"`,
		"queues: [{name: q, max-backoff: 1s}]":                  "stdin:3: max-backoff 1s needs a backoff",
		"users: [{name: alice}]":                                `stdin:3: user "alice" does not exist`,
		`schemas: [{subject: s, schema: '"string"'}]`:           `stdin:3: subject "s": the schema is not BACKWARD`,
		`schemas: [{subject: good, schema: '"string"'}]`:        `stdin:3: subject "good": the schema is not BACKWARD`,
		`schemas: [{subject: n, schema: '"Unknown"'}]`:          `stdin:3: subject "n"`,
	} {
		c.Stdin = `{topics: [{name: good}], schemas: [{subject: good, schema: '"int"'}]}` + "\n---\n" + text
		c.Fails(want, "-f", "-")
	}
	if after := c.Output("--export"); after != before {
		t.Errorf("the state has become\n%s", after)
	}
}

func TestApplyAsksBeforeDeletingRecords(t *testing.T) {
	t.Parallel()
	c := startForApply(t, "topics: [{name: a, config: {retention.ms: 1s}}]")
	c.Output("-f", "-")
	c.Stdin = "topics: [{name: a, partitions: 2, config: {retention.ms: 2s, gregor.deliver.to: b}}, {name: b}]"
	c.Prints("Made 4 changes.", "-f", "-")

	for _, setting := range []string{"gregor.backup.enable: false", "unclean.leader.election.enable: true"} {
		c.Stdin = "topics: [{name: a, config: {" + setting + "}}]"
		c.Fails("add --yes", "-f", "-")
	}

	file := filepath.Join(t.TempDir(), "state.yaml")
	clitest.Check(t, os.WriteFile(file, []byte("topics: [{name: a, partitions: 1, config: {retention.ms: 1s}}]"), 0o600))
	c.Fails("add --yes", "-f", file)
	c.Previews("-f", file)
	c.Prints("retention.ms: 2000 -> 1000 (can delete records)", "-f", file, "--yes")
	c.Prints("Nothing to change.", "-f", file)
}

func TestApplyAsksAboutOtherDangersOnlyOnATerminal(t *testing.T) {
	t.Parallel()
	c := startForApply(t, "{topics: [{name: a, config: {cleanup.policy: compact, retention.ms: 1h}}], queues: [{name: q}]}")
	c.Output("-f", "-")
	file := filepath.Join(t.TempDir(), "state.yaml")
	for _, step := range []struct{ state, mark, warning string }{
		{"topics: [{name: a, partitions: 2}]", "(cannot be undone)", "compaction will never remove"},
		{"topics: [{name: a, config: {flush.messages: 5}}]", "(weakens durability)", "power cut"},
		{"topics: [{name: b, config: {flush.messages: 9223372036854775807}}]", "(weakens durability)", "power cut"},
		{"topics: [{name: c, config: {unclean.leader.election.enable: true}}]", "(deletes records, weakens", "leader"},
		{"queues: [{name: q, deliveries: 2}]", "(cannot be undone)", "fewer deliveries"},
	} {
		clitest.Check(t, os.WriteFile(file, []byte(step.state), 0o600))
		c.Previews("-f", file)
		c.Prints(`"harm"`, "-f", file, "--dry-run", "--format", "json")
		stdout, stderr, err := c.Run("-f", file)
		if err != nil || !strings.Contains(stdout, step.mark) || !strings.Contains(stderr, step.warning) {
			t.Errorf("%s: %v\n%s%s", step.state, err, stdout, stderr)
		}
	}

	c.Stdin = "topics: [{name: a, config: {retention.ms: <default>}}]"
	c.Fails("add --yes", "-f", "-")
	c.Terminal, c.Stdin = true, "{topics: [{name: d, config: {retention.ms: 1s}}], queues: [{name: r, deliveries: 2}]}"
	c.Prints("Made", "-f", "-")
}

func TestApplyChangesOnlyPasswordsThatDiffer(t *testing.T) {
	t.Parallel()
	c, dir := startForApply(t, ""), t.TempDir()
	file := filepath.Join(dir, "state.yaml")
	clitest.Check(t, os.WriteFile(file, []byte("users: [{name: alice, password-file: secret}]"), 0o600))
	for _, step := range [][2]string{
		{"one", "create user alice"}, {"one\r\n", "Nothing to change."}, {"two", "password: (hidden)"},
	} {
		clitest.Check(t, os.WriteFile(filepath.Join(dir, "secret"), []byte(step[0]), 0o600))
		c.Prints(step[1], "-f", file)
	}
	c.Stdin = c.Output("--export")
	c.Prints("Nothing to change.", "-f", "-")
}

func TestApplyLeavesMirrorsAlone(t *testing.T) {
	t.Parallel()
	source, local := startWithOrders(t, "a"), embedtest.StartBroker(t)
	link := local.Command(mirror.Command)
	link.Output("create", "old", sourceFlag(t, "bootstrap.servers="+source.Addr()), "--topics", "orders", "--timeout=1m")
	link.Output("status", "--wait", "1m")
	c := local.Command(apply.Command)
	c.Stdin = "queues: [{name: orders, partitions: 9, config: {retention.ms: 1}}]"
	c.Prints("Nothing to change.", "-f", "-")
	c.Fails(apply.ErrDiffers.Error(), "-f", "-", "--check")
	if exported := c.Output("--export"); strings.Contains(exported, "gregor.mirror") {
		t.Errorf("the state of the link is in\n%s", exported)
	}
}

func TestApplyDoesNotMakeADeletedSchemaTheLatest(t *testing.T) {
	t.Parallel()
	const first, second = `{subject: s, schema: '"int"', compatibility: none}`, `{subject: s, schema: '"long"'}`
	b := embedtest.StartBroker(t, "gregor.registry.listener=127.0.0.1:0")
	c, registry := b.Command(apply.Command), b.Command(schemas.Command)
	applies := func(want string, entries ...string) {
		t.Helper()
		c.Stdin = "schemas: [" + strings.Join(entries, ",") + "]"
		c.Prints(want, "-f", "-", "--timeout", "2m")
	}
	applies("version 2", first, second)
	registry.Output("delete", "s:1")
	applies("Nothing to change.", first)
	registry.Output("delete", "s:1", "--permanent")
	applies("Nothing to change.", first, second)
	registry.Output("delete", "s:2")
	applies("create schema s", second)
}

func TestApplyNamesALatestVersionThatIsNotTheLastEntry(t *testing.T) {
	t.Parallel()
	const first, second = `{subject: s, schema: '"int"'}`, `{subject: s, schema: '"long"'}`
	c := startForApply(t, "schemas: ["+first+","+second+","+first+"]")
	c.Prints("Made 2 changes.", "-f", "-")
	for _, c.Stdin = range []string{c.Stdin, "schemas: [" + first + "]"} {
		if _, warnings, err := c.Run("-f", "-", "--check"); err == nil || !strings.Contains(warnings, "latest version is 2") {
			t.Errorf("%s: got %v and %q", c.Stdin, err, warnings)
		}
	}
	c.Stdin = "schemas: [" + second + "]"
	c.Output("-f", "-", "--check")
}

func TestApplyProtectsInternalTopics(t *testing.T) {
	t.Parallel()
	c := startForApply(t, "topics: [{name: __transaction_state, partitions: 1}]")
	c.Prints("cleanup.policy=compact", "-f", "-")
	c.Stdin = "topics: [{name: __transaction_state, partitions: 2}]"
	c.Fails("write partitions: 1", "-f", "-")
}
