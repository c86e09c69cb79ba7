package command_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/configs"
	"gregor/cmd/gregor/internal/command/group"
	"gregor/cmd/gregor/internal/command/health"
	"gregor/cmd/gregor/internal/command/queue"
)

// takeJob returns a worker that holds one job.
func takeJob(t *testing.T, b *embedtest.Broker, topic, group string) (*kgo.Client, *kgo.Record) {
	t.Helper()
	worker := b.Client(kgo.ShareGroup(group), kgo.ConsumeTopics(topic), kgo.FetchMaxWait(100*time.Millisecond))
	fetched := worker.PollFetches(t.Context())
	clitest.Check(t, fetched.Err())
	return worker, fetched.Records()[0]
}

func commitStart(t *testing.T, b *embedtest.Broker, topic, group string) {
	t.Helper()
	clitest.Check(t, b.Admin.CommitAllOffsets(t.Context(), group, kadm.OffsetsList{{Topic: topic}}.Offsets()))
}

func TestQueueDelete(t *testing.T) {
	t.Parallel()
	b := embedtest.StartBroker(t, "group.share.max.record.lock.duration.ms=300000")
	q, config := b.Command(queue.Command), b.Command(configs.Command)
	wantTopics := func(want string) {
		t.Helper()
		topics, err := kadm.NewClient(b.Client()).ListTopics(t.Context()) // a client caches its metadata
		if got := strings.Join(topics.Names(), " "); got != want || err != nil {
			t.Fatalf("the topics are %q, %v; want %q", got, err, want)
		}
	}
	q.Fails("there is no queue", "delete", "jobs")
	q.Output("create", "jobs", "-gworkers", "--lock=5m")
	q.Output("create", "jobs", "-gauditors")
	q.Output("create", "mail", "-gworkers")
	q.Prints("workers dlq.jobs 5 5m0s", "describe", "jobs")
	q.Fails("several groups (auditors, workers)", "delete", "jobs")
	q.Fails("several groups (auditors, workers)", "replay", "jobs")
	b.Produce(&kgo.Record{Topic: "jobs", Value: []byte("job")})
	worker, _ := takeJob(t, b, "jobs", "workers")
	q.Fails("still has workers", "delete", "jobs", "-gworkers")
	worker.Close()

	q.Prints("group workers keep queue mail", "delete", "jobs", "-gworkers")
	config.Prints("gregor.retention.groups topic auditors", "describe", "--topic=jobs")
	q.Prints("topic dlq.jobs keep queue mail of group workers", "delete", "jobs")
	wantTopics("dlq.jobs dlq.jobs.replayed mail")

	commitStart(t, b, "mail", "archive")
	q.Prints("topic dlq.jobs delete", "delete", "mail", "--dry-run")
	wantTopics("dlq.jobs dlq.jobs.replayed mail")
	q.Prints("topic mail keep group archive", "delete", "mail")
	wantTopics("mail")
	left := config.Output("describe", "--topic=mail") + config.Output("describe", "--group=workers") +
		b.Command(group.Command).Output("list") + q.Output("list")
	if strings.Contains(left, "workers") || strings.Contains(left, "retention.groups") || strings.Contains(left, "dlq") {
		t.Errorf("something is left:\n%s", left)
	}
}

func TestQueueWithATakenGroupAndAReplayedJob(t *testing.T) {
	t.Parallel()
	b := embedtest.StartBroker(t)
	q, check := b.Command(queue.Command), b.Command(health.Command)
	q.Output("create", "jobs", "-gworkers")
	b.Produce(&kgo.Record{Topic: "jobs", Value: []byte("job")})
	commitStart(t, b, "jobs", "workers")
	advice := "gregor group delete workers -b " + b.Addr()
	awaitText(t, q.Run, advice, "list")
	awaitText(t, q.Run, advice, "describe", "jobs")
	awaitText(t, check.Run, advice)
	q.Fails("belongs to plain consumers", "delete", "jobs")
	b.Command(group.Command).Output("delete", "workers")

	worker, job := takeJob(t, b, "jobs", "workers")
	job.Ack(kgo.AckReject)
	worker.Close()
	if got := awaitText(t, check.Run, "has given up 1 job"); strings.Contains(got, "stalled") {
		t.Error(got)
	}
	q.Prints("Replayed 1 job", "replay", "jobs")
	q.Prints("Replayed 0 jobs", "replay", "jobs") // waits for the marker of the first
	awaitText(t, q.Run, "jobs workers 0 1 0 0", "list")
}
