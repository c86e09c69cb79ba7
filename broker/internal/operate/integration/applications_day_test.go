package integration_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/operate/inspect/brokerview"
	"gregor/broker/internal/records/unfinished"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/problem"
	"gregor/internal/testkit/waittest"
)

// perMinute is the number of records that a busy topic gets.
const perMinute = 4

func dayTopics() []string {
	return []string{"old", "future", "present", "retries", "expiring", "aborted"}
}

// day runs the applications a minute at a time.
type day struct {
	t                       testing.TB
	now                     func() time.Time
	pass                    func(time.Duration)
	coordinator, leader     *brokertest.Broker
	toCoordinator, toLeader *kafkatest.Client
	ends                    map[string]int64
}

// minutesBetween includes from, but not to.
func minutesBetween(from, to int) (minutes []int) {
	for m := from; m < to; m++ {
		minutes = append(minutes, m)
	}
	return minutes
}

func (d *day) connect(coordinator, leader *brokertest.Broker) {
	d.coordinator, d.leader = coordinator, leader
	d.toCoordinator, d.toLeader = coordinator.Dial(), leader.Dial()
	waittest.For(d.t, func() bool {
		node, _, code := d.toCoordinator.Coordinator(4, 0, "any")
		return code == 0 && node == coordinator.NodeID()
	})
	coordinator.AwaitCoordinators()
}

func (d *day) run(table []application, minutes []int, restart func()) {
	d.ends = map[string]int64{}
	d.toCoordinator.MustAlter(kmsg.ConfigResourceTypeGroupConfig, "exempt", kafkatest.Set("gregor.warnings.enable", "false"))
	var consumers []*dayConsumer
	for _, a := range table {
		consumers = append(consumers, &dayConsumer{application: a, day: d})
	}
	for _, minute := range minutes {
		d.pass(time.Minute)
		for _, c := range []*kafkatest.Client{d.toCoordinator, d.toLeader} {
			brokertest.Must(d.t, c.Conn.SetDeadline(time.Now().Add(kafkatest.Timeout)))
		}
		for _, c := range consumers {
			c.act(c, minute)
		}
		d.produce(minute) // so that every group has lag when it is judged
		switch minute {
		case breakAt:
			expire(d.toLeader, d.leader, "expiring", "retention.bytes")
			d.toLeader.MustAlter(kmsg.ConfigResourceTypeTopic, "expiring", kafkatest.Set("retention.bytes", "-1"))
		case restartAt:
			restart()
		}
		// On a busy machine, a search may run out of time. A false alarm fails at once.
		waittest.Until(d.t, func() error { return d.check(minute, consumers) })
	}
	const series = `gregor_group_problem{group="stuck",kind="group_stuck",impact="work_stalled"} 1`
	waittest.For(d.t, func() bool {
		return d.check(slices.Max(minutes), consumers) == nil && strings.Contains(d.coordinator.Scrape(), series)
	})
}

func (d *day) produce(minute int) {
	writeMany := func(topic string, skew time.Duration, n int) {
		records := slices.Repeat([]kafkatest.Record{kafkatest.NewRecord("k", "v", d.now().Add(skew).UnixMilli())}, n)
		kafkatest.WantCode(d.t, topic, d.toLeader.Produce(topic, 0, kafkatest.Batch(d.t, 0, records...)).ErrorCode, nil)
		d.ends[topic] += int64(n)
	}
	write := func(topic string, skew time.Duration) { writeMany(topic, skew, perMinute) }
	if n := failuresAt(minute); n > 0 {
		writeMany("retries", 0, n)
	}
	write("present", 0)
	write("old", -5*time.Hour)
	write("future", 5*time.Hour)
	if minute < restartAt {
		write("expiring", 0)
	}
	if minute < 10 {
		write("aborted", 0)
	} else if minute == 10 {
		d.toLeader.FindTxnCoordinator("tx")
		producer := d.toLeader.InitTxn("tx", false)
		kafkatest.WantCode(d.t, "adding", producer.AddPartitions("aborted", 0), nil)
		kafkatest.WantCode(d.t, "writing", producer.Write(9, "aborted", 0, "v"), nil)
		kafkatest.WantCode(d.t, "aborting", producer.End(false), nil)
		waittest.For(d.t, func() bool { return d.leader.LastStable("aborted", 0) == d.ends["aborted"]+2 })
	}
}

// check compares the problems that health and the alerts go by with the table. It returns a warning that is missing.
func (d *day) check(minute int, consumers []*dayConsumer) (missing error) {
	reporter := brokertest.Part[*brokerview.Reporter](d.coordinator)
	if err := reporter.Sample(d.t.Context()); err != nil {
		return err
	}
	if _, err := brokertest.Part[*unfinished.Watcher](d.coordinator).Check(d.t.Context()); err != nil {
		return err
	}
	all := reporter.Problems()
	for _, c := range consumers {
		entries := all.Where(func(p problem.Problem) bool { return p.Subject == problem.Group(c.group) })
		warnings := entries.Where(func(p problem.Problem) bool { return p.Kind.Impact != problem.Note || p.Kind.DataMissing })
		broken := c.within > 0 && minute >= breakAt
		due := minute >= breakAt+c.within && (minute < restartAt || minute >= restartAt+c.within)
		switch {
		case len(entries) > 1, !broken && len(warnings) > 0:
			d.t.Fatalf("minute %d: %s has %v: %q", minute, c.group, entries, await(d.coordinator, c.group).Summary)
		case broken && due && !warnings.Has(c.want):
			missing = fmt.Errorf("minute %d: %s has %v, want %s", minute, c.group, entries, c.want.Name)
		}
	}
	return missing
}

// dayConsumer is the only consumer of an application.
type dayConsumer struct {
	application
	day    *day
	member *kmsg.JoinGroupResponse // nil unless it has joined
	offset int64

	metadata string              // of its commits
	rewrite  func([]byte) []byte // changes the form of its assignment, unless it is nil
}

// join joins or rejoins the group, and takes the topics.
func (c *dayConsumer) join(topics ...string) { c.joinPartitions([]int32{0}, topics...) }

func (c *dayConsumer) joinPartitions(partitions []int32, topics ...string) {
	req := kafkatest.JoinRequest(c.group, "")
	req.SessionTimeoutMillis = int32((30 * time.Minute).Milliseconds())
	if c.member != nil {
		req.MemberID = c.member.MemberID
	}
	c.member = c.day.toCoordinator.Join(9, req)
	var a kmsg.ConsumerMemberAssignment
	for _, topic := range topics {
		a.Topics = append(a.Topics, kmsg.ConsumerMemberAssignmentTopic{Topic: topic, Partitions: partitions})
	}
	assignment := a.AppendTo(nil)
	if c.rewrite != nil {
		assignment = c.rewrite(assignment)
	}
	sync := kafkatest.SyncRequest(c.member, c.group, string(assignment))
	kafkatest.WantCode(c.day.t, c.group, kafkatest.Do[*kmsg.SyncGroupResponse](c.day.toCoordinator, 5, sync).ErrorCode, nil)
}

func (c *dayConsumer) leave() {
	kafkatest.Do[*kmsg.LeaveGroupResponse](c.day.toCoordinator, 5, kafkatest.LeaveRequest(c.group, c.member.MemberID))
	c.member = nil
}

func (c *dayConsumer) readAll() { c.read(c.day.ends[c.topic]) }

func (c *dayConsumer) read(records int64) {
	if next := min(c.offset+records, c.day.ends[c.topic]); next > c.offset {
		c.offset = next
		c.commit(c.topic, next)
	}
}

func (c *dayConsumer) commit(topic string, offset int64) {
	req := kafkatest.OffsetCommitRequest(c.group, topic, 0, offset)
	req.Topics[0].Partitions[0].Metadata = &c.metadata
	if c.member != nil {
		req.MemberID, req.Generation = c.member.MemberID, c.member.Generation
	}
	resp := kafkatest.Do[*kmsg.OffsetCommitResponse](c.day.toCoordinator, 8, req)
	kafkatest.WantCode(c.day.t, c.group, resp.Topics[0].Partitions[0].ErrorCode, nil)
}
