package command_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/queue"
)

func TestQueueReplayWaitsForRemoteRecords(t *testing.T) {
	t.Parallel()
	for _, remote := range []string{"dlq.jobs", "jobs"} {
		t.Run(remote, func(t *testing.T) {
			t.Parallel()
			b := embedtest.StartTieredBroker(t)
			q := b.Command(queue.Command)
			q.Output("create", "jobs", "-p2")
			q.Prints("Replayed 0 jobs", "replay", "jobs") // starts the coordinator without a short timeout
			b.Produce(&kgo.Record{Topic: "jobs", Partition: 1, Value: []byte("job")}, deadLetter("jobs", 0, ""))
			b.Offload(remote)
			b.DuringOutage(func() { q.Fails("tiered storage", "replay", "jobs", "--skip-missing", "--timeout=3s") })
			q.Prints("Replayed 1 job", "replay", "jobs", "--timeout=1m")
		})
	}
}
