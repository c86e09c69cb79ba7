package integration_test

import (
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/testkit/waittest"
)

const queuePage, replayAPI = "/queues/jobs/w", "/api/v1/queues/jobs/w/replay"

// configureQueue makes the topics jobs and dlq.jobs a queue of the group w.
func configureQueue(c *webtest.Client) {
	for path, settings := range map[string]string{
		"/topics/jobs":     `"gregor.retention.groups":"w","retention.ms":"1d"`,
		"/topics/dlq.jobs": `"gregor.retention.groups":"gregor-replay:jobs:w"`,
		"/groups/w":        `"errors.deadletterqueue.topic.name":"dlq.jobs","share.isolation.level":"read_committed"`,
	} {
		c.Do("PATCH", "/api/v1"+path+"/settings", `{"settings":{`+settings+`}}`).Want(200)
	}
	waittest.For(c.T, func() bool { return c.Get(queuePage).Status == 200 })
}

// writeDeadLetter writes a dead letter for an offset of jobs-0. An empty value stands for no copy.
func writeDeadLetter(c *webtest.Client, group string, offset int, value string) {
	for name, text := range map[string]any{"topic": "jobs", "partition": 0, "offset": offset, "group": group} {
		c = c.With("X-Record-__dlq.errors."+name, fmt.Sprint(text))
	}
	c.Post(topicsAPI+"/dlq.jobs", value).Want(200)
}

func wantJobs(c *webtest.Client, want string) {
	c.T.Helper()
	c.Post(replayAPI, "").Want(200, `"replayed":0`) // also waits for the markers of the last transaction
	var jobs struct{ Items []struct{ Value string } }
	c.Get(topicsAPI + "/jobs/0/records").Want(200).JSON(&jobs)
	if got := fmt.Sprint(jobs.Items); got != want {
		c.T.Errorf("the jobs are %s, want %s", got, want)
	}
}

func TestReplayOnEitherNodeSendsEachJobOnce(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		cluster := brokertest.NewCluster(t, 2, webtest.Settings()...).OnZooKeeper().StartAll()
		cluster.CreateTopic("jobs", []int32{0})
		cluster.CreateTopic("dlq.jobs", []int32{1})
		first, second := webtest.For(cluster.Brokers[0]), webtest.For(cluster.Brokers[1])
		configureQueue(first)
		waittest.For(t, func() bool { return second.Post(replayAPI+"?dry_run", "").Status == 200 })
		first.Get(queuePage).Want(200, "kept until it is finished", "it is 1 d old", "kept until it is replayed")

		writeDeadLetter(first, "w", 7, "a")
		writeDeadLetter(first, "other", 8, "b")
		writeDeadLetter(first, "w", 7, "a")
		first.Post(replayAPI+"?dry_run", "").Want(200, `"replayed":1,"repeated":1`)
		first.Form(queuePage).Follow().Want(200, "Replayed 1 job. Skipped 1 duplicate dead letter. Left 1")
		wantJobs(second, "[{a}]")
		waittest.For(t, func() bool { return strings.Contains(first.Get("/api/v1"+queuePage).Body, `"failed":0`) })

		// Replays at the same time fence each other, so all but one may fail.
		writeDeadLetter(first, "w", 9, "c")
		var replays sync.WaitGroup
		for _, c := range []*webtest.Client{first, second, first} {
			replays.Go(func() { c.Post(replayAPI, "") })
		}
		replays.Wait()
		second.Post(replayAPI, "").Want(200, `"complete":true`)
		wantJobs(first, "[{a} {c}]")

		// These are no copies. The job of the first is in its topic, and that of the second is gone.
		const header = `{"key":"__dlq.errors.%s","value":"%v"}`
		for _, offset := range []int{0, 99} {
			first.Post(topicsAPI+"/dlq.jobs/records", fmt.Sprintf(
				`{"records":[{"value":null,"headers":[`+strings.Repeat(header+",", 3)+header+`]}]}`,
				"topic", "jobs", "partition", 0, "offset", offset, "group", "w")).Want(200)
		}
		second.Form(queuePage).Want(400, "--skip-missing", "(1 job replayed)")
		second.Post(replayAPI, "").Want(400).Without("replayed)")

		first.Do("PATCH", topicsAPI+"/jobs/settings", `{"settings":{"gregor.retention.groups":""}}`).Want(200)
		first.Get(queuePage).Want(200, "even if it is not finished")

		cluster.Brokers[1].Stop()
		waittest.For(t, func() bool { return strings.Contains(first.Get("/topics/dlq.jobs").Body, "Broker 1 ") })
	})
}

func TestReplayNeedsRightsAndIsAudited(t *testing.T) {
	t.Parallel()
	security, logged := webtest.NewSecurity(t, "admin", "alice"), new(kafkatest.LogBuffer)
	config := broker.Config{Logger: slog.New(slog.NewTextHandler(logged, nil))}
	c := security.For(brokertest.New(t, config, t.TempDir(), security.Settings...).MustStart())
	admin, alice, kafka := c.As("admin"), c.As("alice"), c.Broker.DialAs("admin")
	kafka.CreateTopic("jobs", 1)
	kafka.CreateTopic("dlq.jobs", 1)
	configureQueue(admin)
	admin.Post(replayAPI, "").Want(200)
	writeDeadLetter(admin, "w", 7, "a")
	alice.Get(queuePage).Want(403)
	for _, right := range []string{
		"WRITE TOPIC jobs", "DESCRIBE_CONFIGS GROUP w", "WRITE TRANSACTIONAL_ID gregor-replay-dlq.jobs",
		"READ TOPIC dlq.jobs.replayed", "WRITE TOPIC dlq.jobs.replayed", "DESCRIBE TOPIC dlq.jobs", "READ TOPIC dlq.jobs",
	} {
		alice.Post(replayAPI, "").Want(403)
		words := strings.Fields(right)
		admin.Post("/api/v1/acls", fmt.Sprintf(
			`{"principal":"User:alice","operation":%q,"resource_type":%q,"resource_name":%q}`, words[0], words[1], words[2]))
	}
	alice.With("Sec-Fetch-Site", "cross-site").Form(queuePage).Want(403)
	alice.Post(replayAPI, "").Want(200, `"replayed":1`, "may not expire")
	wantJobs(admin, "[{a}]")
	if want := `change="replay dead letters" topic=jobs group=w jobs=1`; !strings.Contains(logged.String(), want) {
		t.Errorf("the audit log lacks %s:\n%s", want, logged)
	}

	kafka.MustAlter(kmsg.ConfigResourceTypeGroupConfig, "w", kafkatest.Set("share.isolation.level", "read_uncommitted"))
	admin.Form(queuePage).Want(400, "share.isolation.level=read_committed")
}
