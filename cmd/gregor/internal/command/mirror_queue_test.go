package command_test

import (
	"encoding/base64"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/consume"
	"gregor/cmd/gregor/internal/command/mirror"
	"gregor/cmd/gregor/internal/command/queue"
)

func moveAll(t *testing.T, from, to *embedtest.Broker, flags ...string) {
	t.Helper()
	c, file := to.Command(mirror.Command), sourceFlag(t, "bootstrap.servers="+from.Addr())
	c.Output(append([]string{"create", "old", file, "--topics=.*", "--timeout=1m"}, flags...)...)
	c.Output("promote", "--yes", "--quiet-period=1ms", "--timeout=1m")
}

func TestReplaysGoOnAfterMoves(t *testing.T) {
	t.Parallel()
	first, second := embedtest.StartBroker(t), embedtest.StartBroker(t)
	first.Command(queue.Command).Output("create", "jobs", "-p2")
	first.Produce(&kgo.Record{Topic: "jobs", Partition: 1, Value: []byte("original")}, deadLetter("jobs", 7, "a"))
	first.Command(queue.Command).Prints("Replayed 1 job ", "replay", "jobs")
	topics, err := first.Admin.ListTopics(t.Context(), "jobs")
	clitest.Check(t, err)
	id, noCopy := topics["jobs"].ID, deadLetter("jobs", 0, "")
	noCopy.Headers = append(noCopy.Headers,
		kgo.RecordHeader{Key: "gregor.dlq.topic.id", Value: base64.RawURLEncoding.AppendEncode(nil, id[:])})
	first.Produce(noCopy)

	moveAll(t, first, second, "--groups=.*")
	second.Command(queue.Command).Prints("Replayed 1 job ", "replay", "jobs")
	second.Produce(deadLetter("jobs", 8, "b"))

	moveAll(t, second, first, "--groups=.*", "--adopt")
	first.Command(queue.Command).Prints("Replayed 1 job ", "replay", "jobs")
	first.Command(queue.Command).Prints("Replayed 0 jobs", "replay", "jobs")
	if got, want := read(first, "jobs", "-f%s "), "original a original b "; got != want {
		t.Errorf("the jobs are %q, want %q", got, want)
	}
}

func TestAQueueThatMovesWithoutItsGroupSkipsNoJob(t *testing.T) {
	t.Parallel()
	source, local := embedtest.StartBroker(t), embedtest.StartBroker(t)
	source.Command(queue.Command).Output("create", "jobs", "-p1")
	source.CreateTopic("older", 1)
	source.CreateTopic("dlq.older", 1)
	source.Produce(&kgo.Record{Topic: "jobs", Value: []byte("waiting")}, &kgo.Record{Topic: "older", Value: []byte("waiting")})
	moveAll(t, source, local)
	local.Command(consume.Command).Prints("waiting", "jobs", "--share=jobs", "-c1")
	local.Command(consume.Command).Prints("waiting", "older", "--share=older", "-c1")
}
