package integration_test

import (
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
)

func TestEachChangeIsLoggedOnce(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		var output kafkatest.LogBuffer
		conf := broker.Config{Logger: slog.New(slog.NewTextHandler(&output, nil))}
		b := brokertest.StartPaused(t, conf, t.TempDir(), kafkatest.QuickGroups()...)
		c := b.Dial()
		dryRun := kafkatest.CreateTopicsRequest(kafkatest.NewTopic("a", 1, 1))
		dryRun.ValidateOnly = true
		kafkatest.Do[*kmsg.CreateTopicsResponse](c, 7, dryRun)
		c.CreateTopic("a", 1)
		kafkatest.Do[*kmsg.CreatePartitionsResponse](c, 3, kafkatest.CreatePartitionsRequest("a", 3))
		c.AutoCreate("auto")
		c.FindCoordinator("g")
		b.Change(brokertest.ToolTopic("tool", `"0":[0]`))
		b.Until("it is created", b.Shows("tool", "0:0:0"))
		b.Change(meta.SetOp(meta.TopicPath("tool"), []byte(`{"version":1,"partitions":{"0":[0],"1":[0]}}`), meta.AnyVersion))
		b.Until("it has grown", b.Shows("tool", "0:0:0 0:0:0"))
		b.Reelect()
		b.DeleteTopic("a")
		b.MarkForDeletion("tool")
		b.Until("it is deleted", func() bool { return b.Topic("tool") == nil })

		const client = ` by.principal=User:ANONYMOUS by.client=test by.address=127`
		want := []string{
			`created" topic=a id=\S+ partitions=1` + client,
			`added" topic=a id=\S+ partitions=3 before=1` + client,
			`created" topic=auto .* automatic=true` + client,
			`created" topic=__consumer_offsets .* automatic=true source=coordinator`,
			`created" topic=tool .* source=ZooKeeper`,
			`added" topic=tool .* partitions=2 before=1 source=ZooKeeper`,
			`deleted" topic=a id=\S+ partitions=3` + client,
			`deleted" topic=tool .* source=ZooKeeper`,
		}
		changes := regexp.MustCompile(`INFO msg="(topic created|topic deleted|partitions added)".*`)
		lines := changes.FindAllString(output.String(), -1)
		matches := func(line, pattern string) bool { return regexp.MustCompile(pattern).MatchString(line) }
		if !slices.EqualFunc(lines, want, matches) {
			t.Errorf("the log has\n%s", strings.Join(lines, "\n"))
		}
	})
}

func TestControllerLogsTheClientOfAnotherBroker(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		var output kafkatest.LogBuffer
		c := brokertest.NewCluster(t, 2, "default.replication.factor", "1").OnZooKeeper()
		c.StartWith(0, broker.Config{Logger: slog.New(slog.NewTextHandler(&output, nil))})
		client := c.StartWith(1, broker.Config{}).Dial()
		ask := kmsg.NewPtrMetadataRequest()
		ask.Topics, ask.AllowAutoTopicCreation = []kmsg.MetadataRequestTopic{{Topic: new("typo")}}, true
		waittest.For(t, func() bool { return kafkatest.Do[*kmsg.MetadataResponse](client, 12, ask).Topics[0].ErrorCode == 0 })

		line := regexp.MustCompile(`topic created.*`).FindString(output.String())
		want := `topic=typo .* automatic=true by.principal=User:ANONYMOUS by.client=test by.address=127.* via.client=gregor`
		if !regexp.MustCompile(want).MatchString(line) {
			t.Errorf("the controller has logged %q", line)
		}
	})
}
