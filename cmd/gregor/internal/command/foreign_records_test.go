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
		for n := range 20 {
			key := fmt.Append(nil, "user-", n)
			b.Produce(&kgo.Record{Topic: name, Key: key, Value: key, Partition: hash.Partition(key, 6)})
			writer.Stdin += string(key) + ":\n"
		}
		if _, stderr, err := writer.Run(name, "-K:", "-Z", "--timeout=1m"); err != nil || stderr != "" {
			t.Errorf("%s: %v\n%s", hash, err, stderr)
		}
		finder.Prints(fmt.Sprint(`"partition":`, hash.Partition([]byte("new"), 6)), name, "-k", "new", "--format=json")
		for n := range 20 {
			finder.Prints(`"value":null`, name, "-k", fmt.Sprint("user-", n), "--latest", "--format=json")
		}
	}
	writer.Fails("must be java", "java", "--partitioner=crc")
}

func TestATombstoneThatWouldMissItsKey(t *testing.T) {
	b := embedtest.StartBroker(t)
	b.Command(topic.Command).Output(words("create users -p 6 -c cleanup.policy=compact")...)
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

// writeKeys writes the keys from prefix0 on, each to the partition that it would have in a topic with so many.
func writeKeys(b *embedtest.Broker, name, prefix string, keys int, hash keyhash.Hash, partitions int) (tombstones string) {
	var records []*kgo.Record
	for n := range keys {
		key := fmt.Append(nil, prefix, n)
		records = append(records, &kgo.Record{Topic: name, Key: key, Value: key, Partition: hash.Partition(key, partitions)})
		tombstones += string(key) + ":\n"
	}
	b.Produce(records...)
	return tombstones
}

func TestTombstonesReachKeysWhoseHashIsNotFollowed(t *testing.T) {
	b := embedtest.StartBroker(t)
	writer, finder := b.Command(produce.Command), b.Command(find.Command)
	for name, c := range map[string]struct {
		hash        keyhash.Hash
		keys, later int
	}{"mixed": {keyhash.Java, 30, 3000}, "few": {keyhash.Librdkafka, 5, 0}} {
		b.Command(topic.Command).Output("create", name, "-p3", "-c", "cleanup.policy=compact")
		writer.Stdin = writeKeys(b, name, "user-", c.keys, c.hash, 3) + "fresh:v\n"
		writeKeys(b, name, "later-", c.later, keyhash.Librdkafka, 3)
		writer.Output(name, "-K:", "-Z", "--timeout=1m")
		for n := range c.keys {
			finder.Prints(`"value":null`, name, "-k", fmt.Sprint("user-", n), "--latest", "--format=json")
		}
		finder.Prints(fmt.Sprint(`"partition":`, keyhash.Java.Partition([]byte("fresh"), 3)), name, "-k", "fresh", "--format=json")
	}
}

func TestATombstoneIsRefusedOnlyForItsOwnKeyOnACompactedTopic(t *testing.T) {
	b := embedtest.StartBroker(t)
	writer := b.Command(produce.Command)
	for _, policy := range []string{"compact", "delete"} {
		b.Command(topic.Command).Output("create", policy, "-p5", "-c", "cleanup.policy="+policy)
		misplaced := writeKeys(b, policy, "user-", 40, keyhash.Java, 2)
		writer.Stdin = "new:\n"
		runWithWarning(t, writer, "partitions were added", policy, "-K:", "-Z", "--timeout=1m")
		writer.Stdin = misplaced
		if _, _, err := writer.Run(policy, "-K:", "-Z", "--timeout=1m"); (err != nil) != (policy == "compact") {
			t.Errorf("%s: %v", policy, err)
		}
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
