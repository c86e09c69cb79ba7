package command_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/acl"
	"gregor/cmd/gregor/internal/command/find"
	"gregor/cmd/gregor/internal/command/produce"
	"gregor/cmd/gregor/internal/command/topic"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/internal/keyhash"
)

func TestProduceFollowsTheHashOfOtherProducers(t *testing.T) {
	b := embedtest.StartBroker(t)
	writer, finder := b.Command(produce.Command), b.Command(find.Command)
	for _, hash := range keyhash.All() {
		name := string(hash)
		b.CreateTopic(name, 6)
		writer.Stdin = "new:v\n"
		for n := range 12 {
			key := fmt.Append(nil, "user-", n)
			b.Produce(&kgo.Record{Topic: name, Key: key, Value: key, Partition: hash.Partition(key, 6)})
			writer.Stdin += string(key) + ":\n"
		}
		if _, stderr, err := writer.Run(name, "-K:", "-Z", "--timeout=1m"); err != nil || stderr != "" {
			t.Errorf("%s: %v\n%s", hash, err, stderr)
		}
		finder.Prints(fmt.Sprint(`"partition":`, hash.Partition([]byte("new"), 6)), name, "-k", "new", "--format=json")
		for n := range 12 {
			finder.Prints(`"value":null`, name, "-k", fmt.Sprint("user-", n), "--latest", "--format=json")
		}
	}
	writer.Fails("must be java", "java", "--partitioner=crc")
}

func TestATombstoneThatWouldMissItsKey(t *testing.T) {
	b := embedtest.StartBroker(t)
	b.CreateTopic("users", 6)
	key, partition := []byte("user"), int32(0)
	for slices.ContainsFunc(keyhash.All(), func(h keyhash.Hash) bool { return h.Partition(key, 6) == partition }) {
		partition++
	}
	b.Produce(&kgo.Record{Topic: "users", Key: key, Value: key, Partition: partition, Timestamp: time.Now().Add(-time.Hour)})
	writer := b.Command(produce.Command)
	writer.Stdin = "other:\nuser:\n"
	writer.Fails("line 2: the topic has keys in other partitions", words("users -K: -Z --timeout=1m")...)
	writer.Output(words("users -K: -Z --partitioner java")...)
	stdout, stderr, err := b.Command(find.Command).Run(words("users -k user --latest")...)
	if err != nil || stdout != "user\n" || !strings.Contains(stderr, "a tombstone has missed") {
		t.Errorf("%q, %v\n%s", stdout, err, stderr)
	}
}

func TestFindTakesWhatATerminalShows(t *testing.T) {
	b := embedtest.StartBroker(t)
	b.CreateTopic("t", 1)
	finder := b.Command(find.Command)
	for offset, content := range []string{"\x00\x00\a\xff", "two\nlines", "C:\\apps\t\u202e"} {
		b.Produce(&kgo.Record{Topic: "t", Key: []byte(content), Value: []byte(content)})
		for _, flag := range []string{"--key", "--text"} {
			finder.Prints(fmt.Sprint(`"offset":`, offset), "t", flag, terminal.Escape(content), "--format=json")
		}
	}
}

func TestTopicsByPattern(t *testing.T) {
	b := embedtest.StartBroker(t)
	for _, name := range []string{"test-1", "test-2", "latest-1"} {
		b.CreateTopic(name, 1)
	}
	c := b.Command(topic.Command)
	c.Prints("SIZE\ntest-1 1 1 0 0B\ntest-2", "list", "--pattern=test|test-.*")
	c.Prints("[]", "list", "--pattern=test-*", "--format=json")
	c.Fails("no topic matches", "delete", "--pattern=test-*", "--yes")
	c.Prints("Nothing to change", "delete", "--pattern=none", "--if-exists")
	c.Fails("write .*", "delete", "--pattern=*")
	c.Fails("leave one out", "delete", "--pattern=test-1", "test-2")
	c.Fails("then add --yes", "delete", "--pattern=test-.*")
	c.Previews("delete", "--pattern=test-.*")
	c.Prints("Deleted 2 topics", "delete", "--pattern=test-.*", "--yes")
	c.Prints("latest-1", "list")
	b.CreateTopic("_schemas", 1)
	stdout, stderr, err := c.Run("delete", "--pattern=.*", "--yes")
	if err != nil || !strings.Contains(stdout, "Deleted 1 topic.") || !strings.Contains(stderr, "leaves out _schemas") {
		t.Errorf("%v\n%s%s", err, stdout, stderr)
	}
}

func TestTombstonesOfAUserWhoMayOnlyWrite(t *testing.T) {
	b := embedtest.StartBroker(t, authorizer, "allow.everyone.if.no.acl.found=true")
	b.CreateTopic("users", 2)
	b.Command(acl.Command).Output(words("add --user ANONYMOUS --operation write --topic users")...)
	writer := b.Command(produce.Command)
	writer.Stdin = "a:\nb:\n"
	for args, want := range map[string]int{"users -K:": 0, "users -K: -Z": 1, "users -K: -Z --partitioner java": 0} {
		if _, stderr, err := writer.Run(words(args)...); err != nil || strings.Count(stderr, "could not be checked") != want {
			t.Errorf("%s: %v\n%s", args, err, stderr)
		}
	}
}
