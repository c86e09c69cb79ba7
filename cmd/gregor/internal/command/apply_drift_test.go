package command_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/command/apply"
)

// wantDrift runs a check, which must fail if there is any drift.
func wantDrift(t *testing.T, c clitest.Command, want ...string) {
	t.Helper()
	stdout, stderr, err := c.Run("-f", "-", "--check", "--format", "json")
	if len(want) == 0 && err != nil || len(want) > 0 && !errors.Is(err, apply.ErrDiffers) {
		t.Fatalf("the check has ended with %v\n%s%s", err, stdout, stderr)
	}
	var plan struct {
		Drift []struct{ Kind, Name, Key, Cluster, File, Reason string }
	}
	clitest.Check(t, json.Unmarshal([]byte(stdout), &plan))
	var got []string
	for _, d := range plan.Drift {
		got = append(got, fmt.Sprint(d))
	}
	if !slices.Equal(got, want) || strings.Count(stderr, "stdin:") < len(want) {
		t.Errorf("got %q, want %q\n%s", got, want, stderr)
	}
}

func TestApplyNamesDriftAndResetsIt(t *testing.T) {
	t.Parallel()
	const state = `
topics: [{name: a, partitions: 2, config: {%s}}]
queues: [{name: q, %s}]
schemas: [{subject: s, schema: '"int"', %s}, {subject: ":.c:s", schema: '"int"', %[3]s}]
quotas: [{user: ann, config: {consumer_byte_rate: 5, %s}}]`
	c := startForApply(t, fmt.Sprintf(state,
		"retention.ms: 1h", "backoff: 5s, config: {segment.ms: 1h}", "compatibility: none", "producer_byte_rate: 7"))
	for range 2 {
		c.Fails(apply.ErrDiffers.Error(), "-f", "-", "--check")
	}
	c.Output("-f", "-")
	wantDrift(t, c)

	c.Stdin = fmt.Sprintf(state, "", "", "", "")
	c.Prints("Nothing to change.", "-f", "-")
	wantDrift(t, c, "{schema s compatibility NONE  undeclared}", "{schema :.c:s compatibility NONE  undeclared}",
		"{topic a retention.ms 3600000  undeclared}", "{topic q segment.ms 3600000  undeclared}",
		"{queue q backoff 5s  undeclared}", "{quota user ann producer_byte_rate 7  undeclared}")

	c.Stdin = fmt.Sprintf(state, "retention.ms: <default>", "backoff: <default>, config: {segment.ms: <default>}",
		"compatibility: <default>", "producer_byte_rate: <default>")
	c.Prints("Made 6 changes.", "-f", "-", "--yes")
	wantDrift(t, c)
	c.Stdin = fmt.Sprintf(state, "", "", "", "")
	wantDrift(t, c)

	c.Stdin = "topics: [{name: a, partitions: 1, replication-factor: 3}]"
	wantDrift(t, c, "{topic a replication-factor 1 3 unchangeable}", "{topic a partitions 2 1 unchangeable}")
	c.Stdin = "queues: [{name: q, config: {gregor.retention.groups: <default>}}]"
	c.Fails("cannot be reset", "-f", "-", "--yes")

	c.Stdin = "queues: [{name: q, group: second, dead-letter-topic: dlq.other}]"
	c.Output("-f", "-")
	c.Stdin = "queues: [{name: q, group: second}]"
	wantDrift(t, c, "{topic q gregor.retention.groups q,second second undeclared}",
		"{queue q dead-letter-topic dlq.other  undeclared}")
	c.Stdin = "queues: [{name: q}, {name: q, group: second, dead-letter-topic: <default>}]"
	c.Output("-f", "-")
	wantDrift(t, c)

	c.Stdin = "topics: [{name: new, config: {retention.ms: <default>}}]"
	c.Output("-f", "-")
	wantDrift(t, c)
}
