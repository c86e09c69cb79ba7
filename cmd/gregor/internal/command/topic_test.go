package command_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/topic"
)

// startTopicCommand returns a broker whose topic orders has five records in partition 0, one a day from 1970-01-01, and none in 1.
func startTopicCommand(t *testing.T) (*embedtest.Broker, clitest.Command) {
	b := embedtest.StartBroker(t, "log.retention.ms=-1")
	b.CreateTopic("orders", 2)
	var records []*kgo.Record
	for day := range 5 {
		records = append(records, &kgo.Record{
			Topic: "orders", Timestamp: time.Date(1970, 1, 1+day, 1, 0, 0, 0, time.UTC),
		})
	}
	b.Produce(records...)
	return b, b.Command(topic.Command)
}

func TestTopicCreate(t *testing.T) {
	topic := embedtest.StartBroker(t, "num.partitions=2").Command(topic.Command)
	topic.Prints("orders 2 1\nDry run", "create", "orders", "--dry-run")
	topic.Fails("INVALID_TOPIC", "create", "orders", "not valid")
	topic.Fails("did you mean retention.ms?", "create", "orders", "-c", "retention.sm=1")
	topic.Fails("does not exist", "describe", "orders")
	topic.Prints("[]\n", "list", "--format", "json")

	topic.Prints("Created 1 topic.", "create", "orders", "orders", "-p", "3", "-c", "cleanup.policy=compact,delete")
	topic.Prints("cleanup.policy topic compact,delete", "describe", "orders")
	topic.Fails("already exists", "create", "orders")
	topic.Prints("Nothing to change", "create", "orders", "--if-not-exists")
	topic.Prints("Created 1 topic.", "create", "orders", "prices", "--if-not-exists")
	topic.Prints("orders 3 1 0 0B\nprices 2 1 0 0B\n", "list")
}

func TestTopicCreateSaysHowAnExistingTopicDiffers(t *testing.T) {
	topic := embedtest.StartBroker(t).Command(topic.Command)
	topic.Output("create", "prices", "-c", "min.cleanable.dirty.ratio=0.5")
	create := []string{"create", "prices", "--if-not-exists", "-p3", "-r1", "-c", "cleanup.policy=compact",
		"-c", "min.cleanable.dirty.ratio=0.50", "-c", "retention.ms=7d"}
	const want = `topic "prices" exists, and has 1 partition instead of 3, and cleanup.policy=delete instead of compact; ` +
		"change it with gregor topic alter"
	stdout, stderr, err := topic.Run(create...)
	if err != nil || !strings.Contains(stderr, want) || !strings.Contains(stdout, "Nothing was changed.") {
		t.Errorf("got %q, %q, %v", stdout, stderr, err)
	}
	if stdout, stderr, err = topic.Run(append(create, "orders")...); err != nil || !strings.Contains(stderr, want) ||
		!strings.Contains(stdout, "Created 1 topic.") {
		t.Errorf("beside a new topic: got %q, %q, %v", stdout, stderr, err)
	}
	topic.Prints(`"drift":[{"topic":"prices","key":"partitions","value":"1","wanted":"3"},`, append(create, "--format=json")...)

	topic.Output("alter", "prices", "-p3", "-c", "cleanup.policy=compact")
	for _, args := range [][]string{create, {"create", "prices", "--if-not-exists"}} {
		if stdout, stderr, err = topic.Run(args...); err != nil || stderr != "" || !strings.Contains(stdout, "Nothing to change.") {
			t.Errorf("%v: got %q, %q, %v", args, stdout, stderr, err)
		}
	}
}

func TestTopicDescribe(t *testing.T) {
	_, topic := startTopicCommand(t)
	topic.Prints(`"isr":[0],"start_offset":0,"end_offset":5,"records":5`, "describe", "orders", "--format", "json")
	topic.Prints("cleanup.policy default delete", "describe", "orders", "--all")
	topic.Fails("did you mean orders?", "describe", "odrers")
	topic.Fails("is empty", "describe", "")
}

func TestTopicAlter(t *testing.T) {
	_, topic := startTopicCommand(t)
	topic.Previews("alter", "orders", "-p", "3", "-c", "retention.bytes=9999")
	topic.Fails("give -p N, -c KEY=VALUE or --unset KEY", "alter", "orders")
	topic.Fails("cannot shrink", "alter", "orders", "-p", "0", "-c", "retention.bytes=9999")
	topic.Fails("did you mean retention.ms?", "alter", "orders", "-p", "3", "-c", "retention.sm=1")
	topic.Prints("retention.bytes -1 9999\npartitions 2 3\n", "alter", "orders", "-p", "3", "-c", "retention.bytes=9999")
	topic.Prints("Nothing to change", "alter", "orders", "-p", "3")
	topic.Prints("retention.bytes 9999 (inherited)", "alter", "orders", "--unset", "retention.bytes")
	topic.Prints("retention.bytes default", "describe", "orders", "--all")
}

func TestTopicDelete(t *testing.T) {
	b, topic := startTopicCommand(t)
	clitest.Check(t, b.Admin.FindGroupCoordinators(t.Context(), "billing").Error())
	topic.Previews("delete", "orders")
	topic.Fails("does not exist", "delete", "orders", "prices")
	topic.Fails("is internal", "delete", "orders", "__consumer_offsets")
	topic.Prints("Nothing to change", "delete", "prices", "--if-exists")
	topic.Prints("orders 2 1 5", "list")

	topic.Terminal, topic.Stdin = true, "y\n"
	stdout, stderr, err := topic.Run("delete", "orders", "--format", "json")
	if err != nil || !json.Valid([]byte(stdout)) || !strings.Contains(stderr, "orders") {
		t.Errorf("want the plan on stderr and only JSON on stdout, got %q, %q, %v", stderr, stdout, err)
	}
	topic.Prints("[]\n", "list", "--format", "json")
}

func TestTopicTrim(t *testing.T) {
	_, topic := startTopicCommand(t)
	topic.Previews("trim", "orders", "--before", "end")
	topic.Fails("--before is missing", "trim", "orders")
	topic.Fails("orders-1 ends at offset 0", "trim", "orders", "--before", "2")
	topic.Fails("has partitions 0 to 1", "trim", "orders", "--before", "end", "-p", "2")
	topic.Fails("no partition 7", "trim", "orders", "--before", "end", "-p", "0,7", "--dry-run")
	topic.Fails("in the future", "trim", "orders", "--before", "2206-01-01", "--dry-run")
	topic.Prints("0 0 5 5", "trim", "orders", "--before", "end", "-p", "0", "-p", "1-", "--dry-run")
	topic.Prints("This would delete 5 records", "trim", "orders", "--before", "end", "-p", "0", "--dry-run")
	topic.Fails("partition", "trim", "orders", "--before", "end", "-p", "")
	topic.Prints("0 0 1 5\nDeleted 1 record", "trim", "orders", "--before", "1", "-p", "0")
	topic.Prints("0 1 3 5\n", "trim", "orders", "--before", "1970-01-04T00:00Z")

	topic.Terminal = true
	topic.Prints("0 3 5 5\n", "trim", "orders", "--before", "end", "--yes")
	topic.Prints("Nothing to change", "trim", "orders", "--before", "end")
	topic.Output("create", "prices", "-c", "cleanup.policy=compact")
	topic.Fails("cleanup.policy=compact", "trim", "prices", "--before", "end", "--dry-run")
}
