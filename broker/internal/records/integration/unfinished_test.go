package integration_test

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/groupexplain"
	"gregor/broker/internal/operate/inspect/topicview"
	"gregor/broker/internal/records/sharefetch/sharepartition"
	"gregor/broker/internal/records/unfinished"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/storage/maintenance"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/problem"
	"gregor/internal/protocol"
	"gregor/internal/testkit/waittest"
)

const retentionGroups = "gregor.retention.groups"

// startBacklog starts a broker with a backlog that no group has seen.
func startBacklog(t *testing.T, dir string, config ...string) *jobs {
	t.Parallel()
	b := brokertest.Start(t, dir, settings()...)
	b.Dial().CreateTopic(jobTopic, 1, append(config, "segment.ms", "1")...)
	return open(b).writeBacklog()
}

// writeBacklog writes four jobs that are hours old, each to a segment of its own.
func (j *jobs) writeBacklog() *jobs {
	for hours := int64(4); hours > 0; hours-- {
		j.writeAt(0, kafkatest.NowMillis()-hours*3_600_000, "job")
	}
	return j
}

// acquire fetches jobs of the backlog one by one, since a fetch ends with its segment.
func (w *worker) acquire(first, last int) {
	w.T.Helper()
	for offset := first; offset <= last; offset++ {
		w.wantFetch(fmt.Sprintf("%d-%[1]d/1", offset))
	}
}

func (j *jobs) commit(group string, offset int64) {
	j.T.Helper()
	j.admin.FindCoordinator(group)
	waittest.For(j.T, func() bool { return j.admin.CommitOffset(group, jobTopic, offset) == 0 })
}

// startShareGroup creates the share group at offset 0.
func (j *jobs) startShareGroup() { j.resetShareGroup(0) }

func (j *jobs) resetShareGroup(offset int64) {
	j.T.Helper()
	j.admin.FindCoordinator(group)
	req := &kmsg.AlterShareGroupOffsetsRequest{GroupID: group, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{
		{Topic: jobTopic, Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: offset}}},
	}}
	waittest.For(j.T, func() bool {
		return kafkatest.Do[*kmsg.AlterShareGroupOffsetsResponse](j.admin, 0, req).ErrorCode == 0 && j.storedStart() == offset
	})
}

// wantRetained runs retention until the log start has reached an offset, which it must not pass.
func (j *jobs) wantRetained(from int64) {
	j.T.Helper()
	l := j.Partition(jobTopic, 0).Log
	waittest.For(j.T, func() bool {
		brokertest.Part[*maintenance.Manager](j.Broker).Retain(j.T.Context())
		return l.StartOffset() >= from
	})
	if got := l.StartOffset(); got != from {
		j.T.Fatalf("the log starts at %d, want %d", got, from)
	}
}

func (j *jobs) awaitLosses(want string) {
	j.T.Helper()
	losses := brokertest.Part[*unfinished.Counters](j.Broker)
	defer func() { j.T.Log("the losses are", losses.All()) }()
	waittest.For(j.T, func() bool { return fmt.Sprint(losses.All()) == want })
}

// wantExplained looks for a text in the explanations of the topic and the group.
func (j *jobs) wantExplained(want string) {
	j.T.Helper()
	caller := brokertest.Part[*relay.Registry](j.Broker).NewCaller(api.Anonymous(), netip.AddrPort{})
	j.T.Logf("waiting for %q", want)
	waittest.For(j.T, func() bool { // a coordinator may still be loading
		topic, err := topicview.Explain(j.T.Context(), caller, protocol.Subject{Name: jobTopic})
		brokertest.Must(j.T, err)
		g, _ := groupexplain.Explain(j.T.Context(), caller, group) // it may not exist
		return strings.Contains(fmt.Sprint(topic.Summary, g.Summary), want)
	})
}

func TestRetentionWaitsForGroups(t *testing.T) {
	t.Parallel()
	for _, limit := range []string{"retention.ms", "retention.bytes"} {
		t.Run(limit, func(t *testing.T) {
			dir := t.TempDir()
			j := startBacklog(t, dir, limit, "0", retentionGroups, "g, audit")
			j.wantRetained(0)
			j.wantExplained("it has never run")

			j.startShareGroup()
			w := j.worker("w")
			w.acquire(0, 3)
			w.close(acks(0, 1, sharepartition.Accept), acks(3, 3, sharepartition.Accept))
			j.wantRetained(0)
			j.commit("audit", 99)
			j.wantRetained(0)
			j.commit("audit", 1)
			j.wantRetained(1)

			j.Kill()
			j = open(brokertest.Start(t, dir, settings()...))
			j.wantRetained(1)
			j.commit("audit", 4)
			j.wantRetained(2)
			j.wantExplained(`Group "g" holds`)
			j.wantExplained("The group holds")
			j.awaitLosses("[]")

			j.admin.MustAlter(kafkatest.TopicResource, jobTopic, kafkatest.Subtract(retentionGroups, group))
			j.wantRetained(4)
		})
	}
}

func TestFullDiskKeepsUnfinishedRecords(t *testing.T) {
	j := startBacklog(t, t.TempDir(), retentionGroups, "audit")
	j.commit("audit", 3)
	j.wantRetained(0)
	j.commit("audit", 1) // the earlier offset must not be used
	below := map[*replica.Partition]int64{j.Partition(jobTopic, 0): 3}
	m := brokertest.Part[*maintenance.Manager](j.Broker)
	m.DeleteEarly(t.Context(), below, 0, "test")
	j.wantRetained(1)
}

func TestRetentionGroupsExcludeCompaction(t *testing.T) {
	j := startBacklog(t, t.TempDir(), retentionGroups, group)
	kafkatest.WantCode(t, "compaction", j.admin.SetTopicConfig(jobTopic, "cleanup.policy", "compact"), kerr.InvalidConfig)
	j.admin.MustAlter(kafkatest.BrokerResource, "", kafkatest.Set("log.cleanup.policy", "compact,delete"))
	j.admin.MustAlter(kafkatest.TopicResource, jobTopic, kafkatest.Set("retention.ms", "1"))
	if policy := j.Topic(jobTopic).Config().CleanupPolicy; policy.Compact || !policy.Delete {
		t.Errorf("the topic has inherited %+v", policy)
	}
}

func TestRetentionGroupsHaveNoEmptyName(t *testing.T) {
	j := startBacklog(t, t.TempDir(), retentionGroups, group)
	for _, groups := range []string{" ,,", "a,,b", "a,"} {
		kafkatest.WantCode(t, groups, j.admin.SetTopicConfig(jobTopic, retentionGroups, groups), kerr.InvalidConfig)
	}
	j.admin.MustAlter(kafkatest.TopicResource, jobTopic, kafkatest.Set(retentionGroups, ""))
}

func TestTrimOfUnfinishedRecordsIsCounted(t *testing.T) {
	j := startBacklog(t, t.TempDir(), retentionGroups, "audit,done,g,new")
	j.commit("audit", 2)
	j.commit("done", 4)
	j.startShareGroup()
	w := j.worker("w")
	w.acquire(0, 3)
	w.close(acks(1, 1, sharepartition.Accept))
	kafkatest.Do[kmsg.Response](j.admin, 2, kafkatest.DeleteRecordsRequest(jobTopic, 0, 3))
	for range 2 { // another check counts nothing twice
		j.awaitLosses("[{audit jobs deleted 1} {g jobs deleted 2} {new jobs deleted 3}]")
		j.wantRetained(3)
	}
}

func TestExpiredJobsAreCountedWithoutAWorker(t *testing.T) {
	j := startBacklog(t, t.TempDir())
	j.configure("errors.deadletterqueue.topic.name", "dlq.jobs")
	j.startShareGroup()
	j.admin.SetTopicConfig(jobTopic, "retention.ms", "1")
	j.awaitLosses("[{g jobs deleted 4}]")
	j.wantExplained("deleted 4 records of jobs that the group had not finished")
}

func TestExpiredDeadLettersAreCounted(t *testing.T) {
	j := startBacklog(t, t.TempDir(), acceptKey, "true")
	j.admin.SetTopicConfig(jobTopic, "retention.ms", "1")
	j.awaitLosses("[{ jobs dead_letter_deleted 4}]")
}

func TestSkippedAndGivenUpJobsAreCounted(t *testing.T) {
	j := startBacklog(t, t.TempDir(), retentionGroups, group)
	j.configure("share.delivery.count.limit", "2")
	j.configure("share.auto.offset.reset", "by_duration:PT150M")
	j.initialize(1, -1)
	w := j.worker("w")
	w.acquire(2, 3)
	w.wantAck(nil, acks(2, 3, sharepartition.Reject, sharepartition.Release))
	w.wantFetch("3-3/2")
	w.close()
	j.awaitLosses("[{g jobs before_start 2} {g jobs given_up 2}]")
}

func TestJobWaitsUntilItsDeadLetterFits(t *testing.T) {
	j := startJobs(t)
	j.admin.SetTopicConfig(jobTopic, retentionGroups, group)
	j.admin.CreateTopic("dlq.jobs", 1, acceptKey, "true", "max.message.bytes", "1000")
	j.configure("errors.deadletterqueue.topic.name", "dlq.jobs")
	j.configure("errors.deadletterqueue.copy.record.enable", "true")
	large := strings.Repeat("x", 2000)
	j.write(large)
	w := j.worker("w")
	w.wantFetch("0-0/1")
	w.wantAck(nil, acks(0, 0, sharepartition.Reject))
	j.AwaitStuck(problem.DeadLettersWaiting, "dlq.jobs")

	j.admin.SetTopicConfig("dlq.jobs", "max.message.bytes", "10000")
	waittest.For(t, func() bool { return j.storedStart() == 1 })
	j.AwaitUnstuck(problem.DeadLettersWaiting)
	wantLetters(t, read(t, j.admin, "dlq.jobs", 0), "0:"+large)
}

func TestRetentionGroupsInACluster(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.StartCluster(t, 3, settings()...)
		c.CreateTopic(replica.OffsetsTopic, []int32{0}, "cleanup.policy", "compact")
		c.CreateTopic(jobTopic, []int32{1, 2}, retentionGroups, "audit", "retention.bytes", "0", "segment.ms", "1")
		leader := open(c.Leader(jobTopic, 0)).writeBacklog()
		coordinator, follower := open(c.Brokers[0]), open(c.Brokers[2])
		follower.wantRetained(0)
		coordinator.commit("audit", 1)
		leader.wantRetained(1)
		follower.wantRetained(1)

		leader.Kill()
		leader = open(c.Leader(jobTopic, 0))
		coordinator.commit("audit", 2)
		leader.wantRetained(2)

		coordinator.Kill()
		leader.wantRetained(2)
		leader.wantExplained("its coordinator has not answered")
		leader.awaitLosses("[]")
	})
}

func TestRetentionGroupsNeedEveryBroker(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 1).OnZooKeeper().StartAll()
		c.CreateTopic(jobTopic, []int32{0})
		c.Brokers[0].Change(brokertest.UnreachableBroker(7))
		got := c.Brokers[0].Dial().IncrementalAlter(kafkatest.TopicResource, jobTopic, false, kafkatest.Set(retentionGroups, group))
		if !strings.Contains(got, "broker 7 runs Apache Kafka or an older gregor") {
			t.Errorf("got %q", got)
		}
	})
}
