package integration_test

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/records/sharefetch/sharepartition"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
)

func (j *jobs) deleteGroup() {
	j.T.Helper()
	resp := kafkatest.Do[*kmsg.DeleteGroupsResponse](j.admin, 2, &kmsg.DeleteGroupsRequest{Groups: []string{group}})
	kafkatest.WantCode(j.T, "DeleteGroups", resp.Groups[0].ErrorCode, nil)
}

func TestJobsThatARequestDropsAreCounted(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		request func(*jobs)
		want    string
	}{
		"delete topic":     {func(j *jobs) { j.DeleteTopic(jobTopic) }, "[{g jobs topic_deleted 2}]"},
		"delete group":     {(*jobs).deleteGroup, "[{g jobs group_deleted 2}]"},
		"reset back":       {func(j *jobs) { j.resetShareGroup(0) }, "[]"},
		"reset by one":     {func(j *jobs) { j.resetShareGroup(2) }, "[{g jobs reset 1}]"},
		"reset to the end": {func(j *jobs) { j.resetShareGroup(4) }, "[{g jobs reset 2}]"},
	} {
		for _, kind := range []string{"named by the topic", "with dead letters", "no queue"} {
			t.Run(name+"/"+kind, func(t *testing.T) {
				j, want := startBacklog(t, t.TempDir()), test.want
				switch kind {
				case "named by the topic":
					j.admin.SetTopicConfig(jobTopic, retentionGroups, group)
				case "with dead letters":
					j.configure("errors.deadletterqueue.topic.name", "dlq.jobs")
				default:
					want = "[]"
				}
				j.startShareGroup()
				w := j.worker("w")
				w.acquire(0, 3)
				w.close(acks(0, 0, sharepartition.Accept), acks(2, 2, sharepartition.Accept))
				test.request(j)
				j.awaitLosses(want)
			})
		}
	}
}

func TestDeadLettersOfADeletedTopicAreCounted(t *testing.T) {
	j := startBacklog(t, t.TempDir(), acceptKey, "true")
	j.DeleteTopic(jobTopic)
	j.awaitLosses("[{ jobs dead_letter_deleted 4}]")
}

func TestBrokerWithoutAReplicaCountsDroppedJobs(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 2, settings()...).OnZooKeeper().StartAll()
		c.CreateTopic(replica.OffsetsTopic, []int32{0}, "cleanup.policy", "compact")
		c.CreateTopic(replica.ShareStateTopic, []int32{0})
		c.CreateTopic(jobTopic, []int32{1}, retentionGroups, "audit,g,new")
		open(c.Leader(jobTopic, 0)).writeBacklog()
		j := open(c.Brokers[0])
		j.commit("audit", 3)
		j.resetShareGroup(1)
		j.wantExplained("A reset skipped 1 record of jobs")
		j.DeleteTopic(jobTopic)
		j.awaitLosses("[{audit jobs topic_deleted 1} {g jobs reset 1} {g jobs topic_deleted 3} {new jobs topic_deleted 4}]")
	})
}

// The topic of a queue that release 0.3 has created names no groups.
func TestExpiredJobsOfAnOlderQueueAreLoggedWithTheFix(t *testing.T) {
	t.Parallel()
	logged := new(kafkatest.LogBuffer)
	b := brokertest.New(t, broker.Config{Logger: slog.New(slog.NewTextHandler(logged, nil))}, t.TempDir(), settings()...)
	b.MustStart().Dial().CreateTopic(jobTopic, 1, "segment.ms", "1")
	j := open(b).writeBacklog()
	j.configure("errors.deadletterqueue.topic.name", "dlq.jobs")
	j.startShareGroup()
	j.admin.SetTopicConfig(jobTopic, "retention.ms", "1")
	j.awaitLosses("[{g jobs deleted 4}]")
	waittest.For(t, func() bool { return strings.Contains(logged.String(), "run gregor queue create") })
}

func TestJobsOfADeletedGroupAreCountedOnce(t *testing.T) {
	j := startBacklog(t, t.TempDir(), retentionGroups, group)
	j.startShareGroup()
	j.deleteGroup()
	j.awaitLosses("[{g jobs group_deleted 4}]")
	j.DeleteTopic(jobTopic)
	j.awaitLosses("[{g jobs group_deleted 4}]")
}
