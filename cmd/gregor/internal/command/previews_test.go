package command_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/configs"
	"gregor/cmd/gregor/internal/command/group"
	"gregor/cmd/gregor/internal/command/queue"
	"gregor/cmd/gregor/internal/command/topic"
)

func wantWarning(t *testing.T, c clitest.Command, want string, args ...string) {
	t.Helper()
	if _, stderr, err := c.Run(args...); err != nil || !strings.Contains(stderr, want) {
		t.Errorf("%q: %v; the warnings lack %q:\n%s", args, err, want, stderr)
	}
}

func TestPreviewsOfCommandsHaveRealNumbers(t *testing.T) {
	t.Parallel()
	b := embedtest.StartBroker(t)
	topics, config, groups := b.Command(topic.Command), b.Command(configs.Command), b.Command(group.Command)
	topics.Output("create", "orders")
	for _, hours := range []time.Duration{30, 20, 2} {
		b.Produce(&kgo.Record{Topic: "orders", Timestamp: time.Now().Add(-hours * time.Hour)})
	}
	wantWarning(t, config, "this deletes 0 of 3 records now", "set", "retention.ms=1d", "--topic=orders", "--dry-run")
	wantWarning(t, config, "still keeps 1 record beyond", "set", "retention.ms=1d", "--topic=orders", "--dry-run")
	wantWarning(t, config, "this deletes 3 of 3 records", "set", "retention.ms=1h", "--topic=orders", "--dry-run")
	topics.Output("trim", "orders", "--before=2")
	wantWarning(t, groups, "in the 22 hours", "reset", "billing", "--topic=orders", "--to=24h", "--dry-run")

	b.Command(queue.Command).Output("create", "jobs", "-gworkers")
	b.Produce(&kgo.Record{Topic: "jobs", Value: []byte("job")})
	groups.Output("reset", "workers", "--share", "--topic=jobs", "--to=end")
	wantWarning(t, groups, `queue "jobs". Without it, the next worker runs up to 1 finished job again`, "delete", "workers", "--dry-run")
	commitStart(t, b, "dlq.jobs", "gregor-replay:jobs:workers")
	groups.Fails("gregor queue delete", "delete", "gregor-replay:jobs:workers")
}
