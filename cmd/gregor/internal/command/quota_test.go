package command_test

import (
	"testing"

	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/quota"
)

func TestQuota(t *testing.T) {
	command := embedtest.StartBroker(t).Command(quota.Command)
	command.Previews("set", "-u", "alice", "producer_byte_rate=1")
	command.Prints("[]\n", "list", "--format", "json")
	command.Prints("alice - - producer_byte_rate - 10485760\nalice - - request_percentage - 2.5\nSet 2 quotas.",
		"set", "-u", "alice", "producer_byte_rate=10MiB", "request_percentage=2.5")
	command.Output("set", "-u", "alice", "--default", "client-id", "consumer_byte_rate=5")
	command.Output("set", "--default", "ip", "connection_creation_rate=1000")
	command.Output("set", "--ip", "192.0.2.1", "connection_creation_rate=3")
	command.Prints("VALUE\n- - 192.0.2.1 connection_creation_rate 3\n- - <default> connection_creation_rate 1000\nalice", "list")
	command.Prints(`[{"entity":{"client-id":null,"user":"alice"},"key":"consumer_byte_rate","value":5}]`,
		"list", "--default", "client-id", "--format", "json")

	command.Fails("did you mean producer_byte_rate?", "set", "-u", "alice", "producer_bytes_rate=1")
	command.Fails("gregor security quota delete", "set", "-u", "alice", "producer_byte_rate=0")
	command.Fails("not a number", "set", "-u", "alice", "request_percentage=NaN")
	command.Fails("INVALID_REQUEST", "set", "-u", "alice", "connection_creation_rate=1", "--dry-run")
	command.Fails("a flag is missing", "remove")
	command.Fails("give a name", "remove", "-u", "")
	command.Fails("is a principal", "list", "-u", "User:alice")
	command.Fails("exclude each other", "list", "-u", "alice", "--default", "user")
	command.Fails("cannot be combined", "list", "-u", "alice", "--default", "ip")
	command.Fails("is not set", "remove", "-u", "alice", "consumer_byte_rate")

	command.Previews("remove", "-u", "alice")
	command.Prints("request_percentage 2.5 -\nRemoved 1 quota.", "remove", "-u", "alice", "request_percentage")
	command.Prints("producer_byte_rate 10485760 -\nRemoved 1 quota.", "remove", "-u", "alice")
	command.Prints("VALUE\nalice <default> - consumer_byte_rate 5\n", "list", "-u", "alice")
	command.Fails("has no quotas", "remove", "-u", "alice")
	command.Prints("Nothing to change", "remove", "-u", "alice", "--if-exists")
}
