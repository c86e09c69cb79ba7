package command_test

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/mirror"
	"gregor/internal/problem/advice"
)

// pasteMirrorHint runs the command that a text offers as a shell would, with no flags of its own.
func pasteMirrorHint(t *testing.T, c clitest.Command, text, subcommand string) (stdout, stderr string) {
	t.Helper()
	line := regexp.MustCompile(`gregor mirror (` + subcommand + `\b.*? -b [\d.:]+)`).FindStringSubmatch(text)
	if line == nil {
		t.Fatalf("no command mirror %s with -b is in:\n%s", subcommand, text)
	}
	words, err := exec.CommandContext(t.Context(), "sh", "-c", `printf '%s\n' `+line[1]).Output()
	clitest.Check(t, err)
	c.Flags = []string{"--timeout=1m"}
	stdout, stderr, err = c.Run(strings.Split(strings.TrimSpace(string(words)), "\n")...)
	if err != nil {
		t.Fatalf("%s: %v", line[0], err)
	}
	return stdout, stderr
}

func TestMirrorHintsCanBeFollowed(t *testing.T) {
	source, local := startWithOrders(t, "a"), embedtest.StartBroker(t)
	source.CreateTopic("clicks", 1)
	source.CreateTopic("_schemas", 1)
	local.CreateTopic("_schemas", 1)
	position := kadm.OffsetsList{{Topic: "orders", At: 1}}.Offsets()
	clitest.Check(t, source.Admin.CommitAllOffsets(t.Context(), "it's a,b", position))
	c, file := local.Command(mirror.Command), sourceFlag(t, "bootstrap.servers="+source.Addr())
	c.Flags = append(c.Flags, "--timeout=1m")
	said := func(args ...string) string {
		out, warnings, err := c.Run(args...)
		return out + warnings + advice.Of(err).With(" -b "+local.Addr())
	}
	c.Output("create", "old", file, "--topics", "orders|clicks", "--exclude", "secret", "--groups", "billing")
	c.Output("status", "--wait", "1m")

	// A notice is not repeated, and its command keeps the patterns that the link has.
	const notice = "offsets of these groups of the source are not copied"
	for _, args := range [][]string{{"verify", file}, {"update", "old", "--topics", "orders|clicks"}, {"status"}} {
		if text := said(args...); strings.Contains(text, notice) {
			t.Errorf("%v repeats the notice:\n%s", args, text)
		}
	}
	_, notices := pasteMirrorHint(t, c, said("status"), "describe")
	pasteMirrorHint(t, c, notices, "update old --groups")
	pasteMirrorHint(t, c, said("promote", "--quiet-period", "1ms"), "update old --exclude")
	c.Prints(`without 'secret|_schemas', groups 'billing|it'\''s a\,b'`, "status")

	c.Output("pause", "orders")
	pasteMirrorHint(t, c, said("promote", "orders"), "resume")

	// The failover that a promotion offers has the same topics.
	beginTransaction(t, source, "open")
	pasteMirrorHint(t, c, said("promote", "orders", "--quiet-period", "1ms", "--wait", "300ms"), "failover")
	c.Prints("orders promoted", "status")
	c.Prints("clicks mirroring", "status")
	pasteMirrorHint(t, c, said("delete", "old"), "failover")
	c.Prints("Deleted", "delete", "old")
}

func TestMirrorOffersToCopyACLs(t *testing.T) {
	settings := []string{authorizer, "super.users=User:ANONYMOUS"}
	source, local := embedtest.StartBroker(t, settings...), embedtest.StartBroker(t, settings...)
	source.CreateTopic("orders", 1)
	_, err := source.Admin.CreateACLs(t.Context(),
		kadm.NewACLs().Allow("User:app").Topics("orders").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpRead))
	clitest.Check(t, err)
	c, file := local.Command(mirror.Command), sourceFlag(t, "bootstrap.servers="+source.Addr())
	c.Flags = append(c.Flags, "--timeout=1m")
	_, created, err := c.Run("create", "old", file, "--topics", "orders", "--groups", ".*")
	clitest.Check(t, err)
	_, updated := pasteMirrorHint(t, c, created, "update old --acls")
	c.Prints(", ACLs", "status")
	_, failedOver, err := c.Run("failover", "--dry-run")
	clitest.Check(t, err)

	for line := range strings.Lines(created + updated + failedOver) {
		if regexp.MustCompile(`gregor (mirror|security|group|topic|config)\b`).MatchString(line) &&
			!strings.Contains(line, " -b "+local.Addr()) {
			t.Errorf("a command lacks the flags to connect: %s", line)
		}
	}
}
