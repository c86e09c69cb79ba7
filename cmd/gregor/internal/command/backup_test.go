package command_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/acl"
	"gregor/cmd/gregor/internal/command/backup"
	"gregor/cmd/gregor/internal/command/consume"
	"gregor/cmd/gregor/internal/command/health"
	"gregor/cmd/gregor/internal/command/restore"
	"gregor/cmd/gregor/internal/command/scrub"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/protocol"
	"gregor/internal/testkit/waittest"
)

const quickBackups = "gregor.remote.backup.interval.ms=100"

func restoreTopic(s terminal.Streams) *cobra.Command {
	c := restore.Command(s, nil)
	c.Flags().Bool("dry-run", false, "")
	return c
}

// awaitMoment returns a time for --at, by which the backup has all changes so far.
func awaitMoment(t *testing.T, b *embedtest.TieredBroker) string {
	t.Helper()
	began := time.Now()
	waittest.Until(t, func() error {
		var status protocol.BackupStatus
		out, _, err := b.Command(backup.Command).Run("status", "--format", "json")
		if json.Unmarshal([]byte(out), &status) == nil && status.Newest.After(began) {
			return nil
		}
		return fmt.Errorf("no backup: %s, %v", out, err)
	})
	return time.Now().Format(time.RFC3339Nano)
}

func wantRestored(t *testing.T, b *embedtest.TieredBroker, topic, want string) {
	t.Helper()
	var got []string
	for line := range strings.Lines(b.Command(consume.Command).Output(topic, "--to", "end", "--format", "json")) {
		var r struct {
			Partition, Offset int
			Value             string
		}
		clitest.Check(t, json.Unmarshal([]byte(line), &r))
		got = append(got, fmt.Sprintf("%d:%s", r.Offset, r.Value))
	}
	if strings.Join(got, " ") != want {
		t.Errorf("topic %s has %s, want %s", topic, got, want)
	}
}

func order(value string) *kgo.Record { return &kgo.Record{Topic: "orders", Value: []byte(value)} }

func TestRestoreOneTopic(t *testing.T) {
	b, ctx := embedtest.StartTieredBroker(t, quickBackups), t.Context()
	b.CreateTopic("orders", 1)
	b.Produce(order("trimmed"), order("a"))
	txn := b.Client(kgo.TransactionalID("x"))
	for _, value := range []string{"aborted", "b", "open"} {
		if value == "b" {
			b.Offload("orders")
		}
		clitest.Check(t, txn.BeginTransaction())
		clitest.Check(t, txn.ProduceSync(ctx, order(value)).FirstErr())
		if value != "open" {
			clitest.Check(t, txn.EndTransaction(ctx, value == "b"))
		}
	}
	b.Produce(order("c"))
	_, err := b.Admin.DeleteRecords(ctx, kadm.OffsetsList{{Topic: "orders", At: 1}}.Offsets())
	clitest.Check(t, err)
	before := awaitMoment(t, b)
	b.Produce(order("mistake"))
	awaitMoment(t, b)

	c := b.Command(restoreTopic)
	c.Fails("name a new one with --as", "--topic", "orders")
	for range 5 { // more than may run at once
		c.Prints("Dry run", words("--topic orders --as newest --dry-run")...)
	}
	c.Prints("remote.storage.enable=true", words("--topic orders --as newest")...)
	wantRestored(t, b, "newest", "1:a 4:b 7:c 8:mistake")
	_, err = b.Admin.DeleteTopic(ctx, "orders")
	clitest.Check(t, err)
	awaitMoment(t, b)
	c.Fails("name an earlier time with --at", "--topic", "orders")
	c.Output("--topic", "orders", "--at", before)
	b.Produce(order("d"))
	wantRestored(t, b, "orders", "1:a 4:b 7:c 1048585:d")

	c.Fails("does not go back to", words("--topic orders --as x --at 2001-01-01T00:00:00Z")...)
	c.Fails("add --topic", "--as", "x")
	c.Fails("--force is for restoring a data directory", "--topic", "orders", "--force")
	c.Fails("leave out the URL", "--topic", "orders", "file:///tier")
}

func TestRestoreOneTopicNeedsRights(t *testing.T) {
	b := embedtest.StartTieredBroker(t, quickBackups, authorizer, "allow.everyone.if.no.acl.found=true")
	b.CreateTopic("orders", 2)
	b.Produce(order("a"))
	awaitMoment(t, b)
	allow := func(rule string) { b.Command(acl.Command).Output(words("add --user ANONYMOUS --operation " + rule)...) }
	allow("alter --cluster")
	allow("describe-configs --topic orders --topic copy") // any ACL ends the access for everyone
	c, args := b.Command(restoreTopic), words("--topic orders --as copy")
	c.Fails("READ", args...)
	allow("read --topic orders")
	c.Fails("DELETE", args...)
	allow("delete --topic orders")
	c.Fails("WRITE", args...)
	allow("write --topic copy")
	c.Fails("creating topic", args...)
	allow("create --topic copy")
	c.Prints("copy 1", args...)
	allow("alter --cluster --deny")
	b.Command(backup.Command).Fails("ALTER", "verify")
}

func TestBackupStatusAndVerify(t *testing.T) {
	b := embedtest.StartTieredBroker(t, quickBackups)
	_, err := b.Admin.CreateTopic(t.Context(), 1, 1, map[string]*string{"gregor.backup.enable": new("false")}, "logs")
	clitest.Check(t, err)
	for _, topic := range []string{"orders", "tiered"} {
		b.CreateTopic(topic, 1)
		b.Produce(&kgo.Record{Topic: topic, Value: []byte("a")})
	}
	b.Offload("tiered")
	at := awaitMoment(t, b)
	c := b.Command(backup.Command)
	c.Prints("Not covered: logs", "status")
	b.Command(health.Command).Prints("s old")
	b.Command(restoreTopic).Fails("had gregor.backup.enable=false", words("--topic logs --as x")...)

	for topic, pattern := range map[string]string{"orders": "gregor-backup/records/*", "tiered": "tiered-*/0/*.log"} {
		c.Prints("No object is missing", "verify", "--at", at)
		files, _ := filepath.Glob(filepath.Join(b.Store(), pattern))
		for _, file := range files {
			clitest.Check(t, os.Rename(file, file+"-away"))
		}
		for _, state := range []string{"is missing", "is too short"} {
			if out, _, err := c.Run("verify", "--at", at); err == nil || !strings.Contains(out, state) {
				t.Errorf("%s %s: %v after\n%s", pattern, state, err, out)
			}
			b.Command(restoreTopic).Fails("another", "--topic", topic, "--as", "x", "--at", at)
			for _, file := range files {
				clitest.Check(t, os.WriteFile(file, []byte("x"), 0o600))
			}
		}
		for _, file := range files {
			clitest.Check(t, os.Rename(file+"-away", file))
		}
	}
}

func TestWhatVerifyMissesIsStoredAgain(t *testing.T) {
	b := embedtest.StartTieredBroker(t, quickBackups)
	b.CreateTopic("orders", 1)
	b.Produce(order("a"))
	for _, pattern := range []string{"records/*", "*.index"} {
		awaitMoment(t, b)
		files, _ := filepath.Glob(filepath.Join(b.Store(), "gregor-backup", pattern))
		for _, file := range files {
			clitest.Check(t, os.WriteFile(file, []byte("x"), 0o600))
		}
		for began := time.Now(); ; awaitMoment(t, b) {
			out, _, err := b.Command(backup.Command).Run("verify")
			if err == nil {
				break
			}
			if time.Since(began) > time.Minute {
				t.Fatalf("%s: %v after\n%s", pattern, err, out)
			}
		}
	}
	b.Command(restoreTopic).Output(words("--topic orders --as again")...)
	wantRestored(t, b, "again", "0:a")
}

func TestTopicIsRestoredAroundADamagedPackThatIsThenStoredAgain(t *testing.T) {
	b := embedtest.StartTieredBroker(t, quickBackups)
	b.CreateTopic("orders", 1)
	var at string
	for _, value := range []string{"first", "second", "third"} {
		b.Produce(order(value))
		at = awaitMoment(t, b)
	}
	files, _ := filepath.Glob(filepath.Join(b.Store(), "gregor-backup/records/*"))
	for _, file := range files {
		data, err := os.ReadFile(file)
		clitest.Check(t, err)
		clitest.Check(t, os.WriteFile(file, []byte(strings.ReplaceAll(string(data), "second", "broken")), 0o600))
	}
	c, args := b.Command(restoreTopic), words("--topic orders --as copy --at "+at)
	c.Fails("--accept-missing", args...)
	_, warnings, err := c.Run(append(args, "--accept-missing")...)
	_, whole, named := strings.Cut(warnings, "is whole is --at ")
	if err != nil || !named || !strings.Contains(warnings, "lacks the offsets 1 to 1") {
		t.Fatalf("%v after\n%s", err, warnings)
	}
	wantRestored(t, b, "copy", "0:first 2:third")
	c.Output(words("--topic orders --as whole --at " + strings.Fields(whole)[0])...)
	wantRestored(t, b, "whole", "0:first")

	awaitMoment(t, b)
	awaitMoment(t, b) // the round that has begun after the report ends only with the repair
	c.Output(words("--topic orders --as repaired")...)
	wantRestored(t, b, "repaired", "0:first 1:second 2:third")
}

func TestBackupThatIsOffOrNotContinuous(t *testing.T) {
	off := embedtest.StartBroker(t).Command(backup.Command)
	off.Fails("--backup URL", "status")
	off.Fails("--backup URL", "verify")

	b := embedtest.StartTieredBroker(t, quickBackups, "gregor.backup.scope=tiered")
	b.CreateTopic("orders", 1)
	b.Produce(order("a"))
	b.Offload("orders")
	awaitMoment(t, b)
	b.Command(backup.Command).Prints("Only closed segments: orders", "status")
	b.Command(backup.Command).Prints("1 partition in 3 objects", "verify")
	b.Command(restoreTopic).Fails("not continuous", words("--topic orders --as x")...)
}

func TestScrubChecksTheBackup(t *testing.T) {
	b := embedtest.StartTieredBroker(t, quickBackups)
	b.CreateTopic("orders", 1)
	b.Produce(&kgo.Record{Topic: "orders", Value: []byte("a")})
	awaitMoment(t, b)
	awaitMoment(t, b) // the controller's own check follows its first moment
	b.Command(scrub.Command).Prints("DAMAGED")
	clitest.Check(t, os.RemoveAll(filepath.Join(b.Store(), "gregor-backup/records")))
	if out, _, err := b.Command(scrub.Command).Run(); err == nil || !strings.Contains(out, ".pack is missing") {
		t.Errorf("%v after\n%s", err, out)
	}
}
