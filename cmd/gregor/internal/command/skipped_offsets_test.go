package command_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/clitest"
	"gregor/cmd/gregor/internal/clitest/embedtest"
	"gregor/cmd/gregor/internal/command/archives"
	"gregor/cmd/gregor/internal/command/consume"
	"gregor/cmd/gregor/internal/command/explain"
	"gregor/cmd/gregor/internal/command/find"
	"gregor/cmd/gregor/internal/command/group"
	"gregor/cmd/gregor/internal/command/mirror"
	"gregor/cmd/gregor/internal/command/queue"
	"gregor/cmd/gregor/internal/command/topic"
	"gregor/cmd/gregor/internal/term/terminal"
	"gregor/log/skipped"
)

// skipOffsets makes partition 0 of a topic skip 500,000,000 offsets, in the way that backup restore --topic does.
func skipOffsets(t *testing.T, b *embedtest.Broker, name string) {
	t.Helper()
	alter := func(change kadm.AlterConfig) {
		altered, err := b.Admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{change}, name)
		clitest.Check(t, err)
		clitest.Check(t, altered[0].Err)
	}
	alter(kadm.AlterConfig{Name: "gregor.restoring", Value: new("true")})
	topics, err := b.Admin.ListTopics(t.Context(), name)
	clitest.Check(t, err)
	ends, err := b.Admin.ListEndOffsets(t.Context(), name)
	clitest.Check(t, err)
	end := ends[name][0].Offset
	req := kmsg.NewPtrProduceRequest()
	req.Acks, req.Topics = -1, []kmsg.ProduceRequestTopic{{
		Topic: name, TopicID: topics[name].ID,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Records: skipped.Filler(end, end+500_000_000-1, 0)}},
	}}
	resp, err := req.RequestWith(t.Context(), b.Client())
	clitest.Check(t, err)
	clitest.Check(t, kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode))
	alter(kadm.AlterConfig{Name: "gregor.restoring", Op: kadm.DeleteConfig})
}

func countingCommands(s terminal.Streams) *cobra.Command {
	root := &cobra.Command{Use: "gregor"}
	root.AddCommand(topic.Command(s), group.Command(s), queue.Command(s), consume.Command(s), find.Command(s),
		explain.Command(s), archives.Command(s))
	return root
}

func getPage(url ...string) (body, _ string, _ error) {
	resp, err := http.Get(url[0])
	if err != nil {
		return "", "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return strings.ReplaceAll(string(text), `": `, `":`), "", err
}

func TestSkippedOffsetsAreNotRecords(t *testing.T) {
	t.Parallel()
	archive := t.TempDir()
	b := embedtest.StartBroker(t, "gregor.http.listener=127.0.0.1:0", "gregor.metrics.listener=127.0.0.1:0",
		"gregor.archive.dir="+archive, "log.initial.task.delay.ms=0", "log.retention.check.interval.ms=100",
		"share.coordinator.state.topic.num.partitions=1")
	gregor, console, metrics := b.Command(countingCommands), "http://"+b.HTTPAddr(), "http://"+b.MetricsAddr()+"/metrics"
	gregor.Output(words("topic create t -c gregor.archive=true -c gregor.key.index=true")...)
	gregor.Output(words("topic create later due")...)
	gregor.Output(words("queue create jobs --group w")...)
	skipOffsets(t, b, "dlq.jobs")
	for _, name := range []string{"t", "jobs", "later"} {
		for _, values := range []string{"a b c", "d e"} {
			for _, value := range words(values) {
				b.Produce(&kgo.Record{Topic: name, Key: []byte("k"), Value: []byte(value)})
			}
			skipOffsets(t, b, name)
		}
	}
	// Later rows depend on the changes of earlier ones.
	for _, row := range []struct{ ask, want string }{
		{"topic describe t", "t 1 1 5 "},
		{console + "/api/v1/topics/t", `"records":5,`},
		{console + "/api/v1/topics/t/partitions", `"records":5,`},
		{console + "/topics/t", ">5 records in"},
		{"consume t --from -3 --to end", "c d e"},
		{"find t --key k", "e d c b a"},

		{"group reset done -t t --to 500000005", "t 0 - 500000005 0 "},
		{"group describe done", "500000005 1000000005 0 0s"},
		{"group reset g -t t --to -1", "t 0 - 500000004 1 "},
		{"group reset g --shift -3", "t 0 500000004 1 4 "},
		{"group list", "g classic Empty 0 4 t"},
		{"explain group g", "lag is 4 records"},
		{console + "/api/v1/groups", `"lag":4,`},
		{console + "/api/v1/groups/g", `"lag":4,`},
		{metrics, `gregor_group_lag{group="g",topic="t",partition="0"} 4 `},
		{metrics, `gregor_group_max_lag_seconds{group="done"} 0 `},

		{"queue list", "jobs w 0 5 0 0 "},
		{"group reset w --share -t jobs --to -2", "500000003 2 "},
		{metrics, `gregor_group_lost_records_total{group="w",topic="jobs",reason="reset"} 3 `},
		{"group list", "w share Empty 0 2 jobs"},
		{metrics, `gregor_group_lag{group="w",topic="jobs",partition="0"} 2 `},
		{console + "/api/v1/queues", `"waiting":2,`},
		{"consume jobs --share w --count 1 --ack reject", "d"},
		{console + "/api/v1/queues", `"failed":1,`},
		{"queue replay jobs --group w --from end --dry-run", "Passed over 1 dead letter before"},
		{"queue replay jobs --group w", "Replayed 1 job"},

		{"topic alter later -c gregor.deliver.to=due -c gregor.deliver.after.ms=1", "Altered"},
		{"consume due --to end", "a b c d e"},
		{"topic trim later --before -1", "Deleted 4 records"},

		{"topic alter t -c retention.ms=1", "Altered"},
		{"explain group g", "deleted 4 records"},
		{"archive restore t " + archive + " --as again", "0-500000004 5 "},
		{"topic describe again", "again 1 1 5 "},
		{metrics, `gregor_topic_produced_records_total{topic="again"} 5 `},
	} {
		run := gregor.Run
		if strings.HasPrefix(row.ask, "http:") {
			run = getPage
		}
		awaitText(t, run, row.want, words(row.ask)...)
	}
}

func TestMirrorComparesTheRecordsBeforeSkippedOffsets(t *testing.T) {
	t.Parallel()
	source, local, other := startWithOrders(t, "a", "b"), embedtest.StartBroker(t), startWithOrders(t, "a", "x")
	skipOffsets(t, source, "orders")
	skipOffsets(t, other, "orders")
	c, file := local.Command(mirror.Command), sourceFlag(t, "bootstrap.servers="+source.Addr())
	c.Output("create", "old", file, "--topics", "orders", "--timeout=1m")
	c.Prints("orders mirroring 1 [##########]100% 0", "status", "--wait", "1m")
	c.Prints("orders 1 0 0 0", "verify", file, "--last", "1")
	local.Command(topic.Command).Prints("orders 1 1 2 ", "list")

	c = other.Command(mirror.Command)
	_, _, _ = c.Run("create", "old", file, "--topics", "orders", "--adopt", "--timeout=1m") // may see the failure already
	awaitText(t, c.Run, "orders failed", "status")
}

// The share state counts a gap as complete while an earlier job is running, so it must not be subtracted twice.
func TestRunningJobBeforeSkippedOffsetsIsLag(t *testing.T) {
	t.Parallel()
	b := embedtest.StartBroker(t, "share.coordinator.state.topic.num.partitions=1")
	gregor := b.Command(countingCommands)
	gregor.Output(words("queue create jobs --group w")...)
	b.Produce(&kgo.Record{Topic: "jobs", Value: []byte("running")})
	skipOffsets(t, b, "jobs")
	worker := b.Client(kgo.ShareGroup("w"), kgo.ConsumeTopics("jobs"), kgo.ShareMaxRecords(1), kgo.ShareMaxRecordsStrict())
	clitest.Check(t, worker.PollFetches(t.Context()).Err())
	b.Produce(&kgo.Record{Topic: "jobs", Value: []byte("done")})
	gregor.Prints("done", words("consume jobs --share w --count 1")...)
	b.Produce(&kgo.Record{Topic: "jobs", Value: []byte("waiting")})
	awaitText(t, gregor.Run, "jobs 0 0 500000003 2 ", "group", "describe", "w")
	awaitText(t, gregor.Run, "jobs w 1 1 1 0 ", "queue", "list")
}
