package integration_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"gregor/broker"
	"gregor/broker/internal/operate/inspect/brokerview"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/virtualtime"
	"gregor/internal/problem"
	"gregor/internal/testkit/waittest"
)

// The minutes of the day in which applications break, and in which their coordinator restarts.
const breakAt, restartAt = 200, 280

// application is a group that acts once a minute.
type application struct {
	group, topic string
	act          func(c *dayConsumer, minute int)
	// A broken application gets the warning want, at most within minutes after it broke.
	want   problem.Kind
	within int
}

// applications returns the table. docs/reference/groups.md states its times.
func applications() []application {
	return []application{
		{group: "old timestamps", topic: "old", act: commitsEvery(1)},
		{group: "future timestamps", topic: "future", act: commitsEvery(1)},
		{group: "sink of 5 minutes", topic: "old", act: commitsEvery(5)},
		{group: "sink of 30 minutes", topic: "old", act: commitsEvery(30)},
		{group: "flink", topic: "old", act: checkpoints},
		{group: "hourly job", topic: "old", act: runsHourly},
		{group: "backfill", topic: "old", act: backfills},
		{group: "anonymous.0b1f6a52-7c1e-4d0a-9a55-3c2f1e8d9b47", topic: "expiring", act: leavesAt(100)},
		{group: "console-consumer-4711", topic: "expiring", act: leavesAt(100)},
		{group: "experiment", topic: "expiring", act: leavesAt(5)},
		{group: "deployed", topic: "old", act: isDeployed},
		{group: "ends in an abort", topic: "aborted", act: commitsEvery(1)},
		{group: "retry topic", topic: "retries", act: retriesWhenDue},
		{group: "bookmark", topic: "old", act: renewsABookmark},
		{group: "progress in metadata", topic: "old", act: commitsMetadata},
		{group: "older assignment", topic: "old", act: assignsAs(withoutUserData)},
		{group: "own assignment", topic: "old", act: assignsAs(asText)},
		{group: "exempt", topic: "expiring", act: untilBroken(commitsEvery(1))},

		{"stuck", "future", untilBroken(commitsEvery(1)), problem.GroupStuck, 4},
		{"stuck sink", "old", untilBroken(commitsEvery(30)), problem.GroupStuck, 62},
		{"stuck in the present", "present", untilBroken(commitsEvery(1)), problem.GroupStuck, 4},
		{"stuck retries", "retries", untilBroken(retriesWhenDue), problem.GroupStuck, 122},
		{"stuck metadata", "old", untilBroken(commitsMetadata), problem.GroupStuck, 4},
		{"stuck older assignment", "old", untilBroken(assignsAs(withoutUserData)), problem.GroupStuck, 4},
		{"stuck own assignment", "old", untilBroken(assignsAs(asText)), problem.GroupStuck, 4},
		{"dead", "future", leavesAt(breakAt), problem.GroupGone, 4},
		{"dead flink", "old", untilBroken(checkpoints), problem.GroupGone, 22},
		{"dead job", "old", untilBroken(runsHourly), problem.GroupGone, 122},
		{"falls behind", "future", slowsDown, problem.GroupSlow, 6},
		{"falls behind the present", "present", slowsDown, problem.GroupSlow, 6},
		{"dead listener", "future", losesAListener, problem.GroupGone, 4},
		{"overtaken", "expiring", untilBroken(commitsEvery(5)), problem.UnreadDeleted, 1},
		{"queue", "expiring", becomesAQueue, problem.UnreadDeleted, 1},
		{"restless", "old", keepsRebalancing, problem.GroupRebalancing, 32},
	}
}

func commitsEvery(minutes int) func(*dayConsumer, int) {
	return func(c *dayConsumer, minute int) {
		if minute == 0 {
			c.join(c.topic)
		}
		if minute%minutes == 0 {
			c.readAll()
		}
	}
}

func untilBroken(act func(*dayConsumer, int)) func(*dayConsumer, int) {
	return func(c *dayConsumer, minute int) {
		if minute < breakAt {
			act(c, minute)
		}
	}
}

func leavesAt(end int) func(*dayConsumer, int) {
	return func(c *dayConsumer, minute int) {
		if minute < end {
			commitsEvery(1)(c, minute)
		} else if minute == end {
			c.leave()
		}
	}
}

func checkpoints(c *dayConsumer, minute int) {
	if minute%10 == 0 {
		c.readAll()
	}
}

// retriesWhenDue holds each record back for ten minutes.
func retriesWhenDue(c *dayConsumer, minute int) {
	if minute == 0 {
		c.join(c.topic)
	}
	if minute >= 10 {
		c.read(int64(failuresAt(minute - 10)))
	}
}

// failuresAt returns how many records a retry topic gets: a trickle with a burst, and later single ones. Two of those
// wait while the coordinator restarts.
func failuresAt(minute int) int {
	switch m := minute % 180; {
	case m >= 40 && m < 50:
		return 8
	case m < 80, m == 95, m == 99, m == 130:
		return 1
	}
	return 0
}

// renewsABookmark reads nothing. It commits the same offset again, so that it does not expire.
func renewsABookmark(c *dayConsumer, minute int) {
	if minute > 0 {
		c.commit(c.topic, 1)
	}
}

// commitsMetadata has one record that takes all day. It lists the later ones that it has finished in the metadata.
func commitsMetadata(c *dayConsumer, minute int) {
	if minute < 100 {
		commitsEvery(1)(c, minute)
		return
	}
	c.metadata = fmt.Sprint("finished up to ", c.day.ends[c.topic])
	c.commit(c.topic, c.offset)
}

func assignsAs(rewrite func(assignment []byte) []byte) func(*dayConsumer, int) {
	return func(c *dayConsumer, minute int) {
		c.rewrite = rewrite
		commitsEvery(1)(c, minute)
	}
}

func withoutUserData(assignment []byte) []byte { return assignment[:len(assignment)-4] }

func asText([]byte) []byte { return []byte(`{"old": [0]}`) }

func runsHourly(c *dayConsumer, minute int) {
	switch minute % 60 {
	case 0:
		c.join(c.topic)
	case 1, 2, 3, 4, 5:
		c.read(13 * perMinute)
	case 6:
		c.leave()
	}
}

func backfills(c *dayConsumer, minute int) {
	if minute == 150 {
		c.join(c.topic)
	}
	if minute >= 150 {
		c.read(perMinute * 3 / 2)
	}
}

// isDeployed has a rolling deployment and one that stops all members, every three hours.
func isDeployed(c *dayConsumer, minute int) {
	switch m := minute % 180; {
	case m < 20, m == 92:
		c.join(c.topic)
	case m == 90:
		c.leave()
	}
	if c.member != nil {
		c.readAll()
	}
}

func slowsDown(c *dayConsumer, minute int) {
	untilBroken(commitsEvery(1))(c, minute)
	if minute >= breakAt {
		c.read(perMinute / 2)
	}
}

func losesAListener(c *dayConsumer, minute int) {
	switch minute {
	case 0:
		c.join(c.topic, "old")
	case breakAt:
		c.join("old")
	}
	if minute%5 == 0 {
		c.commit("old", c.day.ends["old"])
	}
	if minute < breakAt {
		c.readAll()
	}
}

func becomesAQueue(c *dayConsumer, minute int) {
	if minute == breakAt {
		makeQueue(c.day.toCoordinator, c.topic, c.group)
	}
}

func keepsRebalancing(c *dayConsumer, minute int) {
	if minute >= breakAt {
		c.join(c.topic)
	}
	commitsEvery(5)(c, minute)
}

func TestADayOfApplications(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		// Only the wall clock moves, so sessions last without heartbeats.
		clock, dir := newClock(), t.TempDir()
		d := &day{t: t, now: clock.now, pass: func(step time.Duration) { clock.elapsed.Add(int64(step)) }}
		start := func() {
			b := brokertest.New(t, broker.Config{Now: d.now}, dir, daySettings()...).MustStart()
			d.connect(b, b)
		}
		start()
		for _, topic := range dayTopics() {
			d.toLeader.CreateTopic(topic, 1)
		}
		d.run(applications(), minutesBetween(0, 24*60), func() {
			d.coordinator.Stop()
			start()
		})
	})
}

// The coordinator has no replica of the topics, and then moves to a broker that has seen nothing.
func TestApplicationsInACluster(t *testing.T) {
	if !virtualtime.Available {
		t.Skip("a cluster corrects a clock that jumps, so this test needs virtual time")
	}
	brokertest.Run(t, func(t testing.TB) {
		d := &day{t: t, now: time.Now, pass: time.Sleep}
		c := brokertest.NewCluster(t, 3, daySettings()...).OnZooKeeper().StartAll()
		c.CreateTopic(replica.OffsetsTopic, []int32{1, 2}, "cleanup.policy", "compact")
		for _, topic := range dayTopics() {
			c.CreateTopic(topic, []int32{0})
			c.WaitForISR(topic, 0, 0)
		}
		c.WaitForISR(replica.OffsetsTopic, 0, 1, 2)
		d.connect(c.Brokers[1], c.Brokers[0])
		table := slices.DeleteFunc(applications(), func(a application) bool {
			return !slices.Contains([]string{"old timestamps", "sink of 30 minutes", "stuck", "overtaken"}, a.group)
		})
		minutes := slices.Concat([]int{0, 180}, minutesBetween(breakAt-2, breakAt+5), minutesBetween(restartAt, restartAt+5))
		d.run(table, minutes, func() {
			d.coordinator.Stop()
			waittest.For(t, func() bool { return c.Brokers[2].Partition(replica.OffsetsTopic, 0).Leadership().IsLeader })
			d.connect(c.Brokers[2], c.Brokers[0])
		})
	})
}

func daySettings() []string {
	return kafkatest.QuickGroups("offsets.topic.num.partitions", "1", "transaction.state.log.num.partitions", "1",
		"transaction.state.log.min.isr", "1", "min.insync.replicas", "1", "log.message.timestamp.after.max.ms", "86400000",
		listenerKey, anyPort)
}

func TestAPartitionWithoutACommit(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		clock := newClock()
		d := &day{t: t, now: clock.now}
		b := brokertest.New(t, broker.Config{Now: d.now}, t.TempDir(), daySettings()...).MustStart()
		d.connect(b, b)
		write := func(topic string) {
			records := kafkatest.Batch(t, 0, kafkatest.NewRecord("k", "v", d.now().UnixMilli()))
			kafkatest.WantCode(t, topic, d.toLeader.Produce(topic, 1, records).ErrorCode, nil)
		}
		for _, name := range []string{"stuck", "from-the-end"} {
			d.toLeader.CreateTopic(name, 2)
			write(name)
			c := &dayConsumer{application: application{group: name}, day: d}
			c.joinPartitions([]int32{0, 1}, name)
			c.commit(name, 0)
		}
		reporter := brokertest.Part[*brokerview.Reporter](b)
		for _, step := range []struct {
			after time.Duration
			want  problem.Kind
		}{
			{after: time.Minute}, {after: time.Minute},
			{3 * time.Minute, problem.GroupInactive}, {time.Hour, problem.GroupStuck},
		} {
			clock.elapsed.Add(int64(step.after))
			write("stuck")
			await(b, "stuck") // unlike a sample, this never runs out of time before it has seen the end
			waittest.Until(t, func() error {
				err := reporter.Sample(t.Context())
				found := reporter.Problems().Where(problem.Problem.OfApplication)
				if step.want.Name == "" && len(found) == 0 ||
					len(found) == 1 && found.Has(step.want) && found[0].Subject == problem.Group("stuck") {
					return err
				}
				return fmt.Errorf("got %v, want %q: %q", found, step.want.Name, await(b, "stuck").Summary)
			})
		}
	})
}
