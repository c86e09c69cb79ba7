package ecosystem

import (
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/compat/harness"
	"gregor/compat/internal/cluster"
	"gregor/compat/internal/long"
	"gregor/compat/internal/maven"
	"gregor/compat/internal/poll"
)

// The word count has two subtopologies of two tasks each. The second has the store.
const wordCountTasks, statefulTasks = 4, 2

// quickStreamsGroups are broker settings with which tasks move within seconds.
func quickStreamsGroups() []string {
	return []string{
		"group.streams.initial.rebalance.delay.ms=0", "group.streams.assignment.interval.ms=0",
		"group.streams.min.heartbeat.interval.ms=200", "group.streams.heartbeat.interval.ms=200",
		"group.streams.min.session.timeout.ms=6000", "group.streams.session.timeout.ms=6000",
		"group.streams.min.task.offset.interval.ms=1000", "group.streams.task.offset.interval.ms=1000",
	}
}

// testStreamsGroupKills kills the coordinator's node, and then one of two instances, each during a transaction. Only
// the long run kills the instance, because its transaction has to time out.
func testStreamsGroupKills(t *testing.T, c cluster.Cluster) {
	app := newStreamsApp(t, c, "kills", maven.Streams())
	app.configure(t, "streams.num.standby.replicas", "1")
	first := app.start(t, "streams")
	app.start(t, "streams")
	app.write(t, kgo.TryAbort)
	app.awaitStable(t, 2, statefulTasks)

	found := c.Admin(t).FindGroupCoordinators(t.Context(), app.id)[app.id]
	must(t, found.Err)
	coordinator := c.Node(found.Host, found.Port)
	app.writeUntilInTransaction(t)
	coordinator.Kill(t)
	app.expectProgress(t)
	app.awaitStable(t, 2, statefulTasks)
	coordinator.Up(t)

	if long.Enabled() {
		app.writeUntilInTransaction(t)
		first.stop(syscall.SIGKILL)
		app.expectProgress(t)
		app.awaitStable(t, 1, 0)
	}
	app.expectProgress(t) // would bring any repeated count to light
}

// testStreamsGroupSwitch takes an application from the classic protocol to a streams group and back. Its version of
// Kafka Streams sends version 0 of the heartbeat.
func testStreamsGroupSwitch(t *testing.T, c cluster.Cluster) {
	long.Only(t)
	app := newStreamsApp(t, c, "switch", maven.KafkaPrograms())
	admin := c.Admin(t)
	for _, protocol := range []string{"classic", "streams", "classic"} {
		instance := app.start(t, protocol)
		app.expectProgress(t)
		instance.stop(syscall.SIGTERM)
		poll.Until(t, patience, func() error {
			empty, err := admin.ListGroupsByType(t.Context(), []string{protocol}, "Empty")
			if _, ok := empty[app.id]; !ok {
				return errors.Join(err, fmt.Errorf("%s is not an empty %s group", app.id, protocol))
			}
			return nil
		})
	}
}

// testStreamsGroupWarmup adds an instance to an application with more state than the acceptable recovery lag. The new
// instance is a static member, and keeps its tasks through a restart.
func testStreamsGroupWarmup(t *testing.T, c cluster.Cluster) {
	long.Only(t)
	app := newStreamsApp(t, c, "warmup", maven.Streams())
	app.configure(t, "streams.acceptable.recovery.lag", "10")
	app.configure(t, "streams.session.timeout.ms", "60000")
	app.start(t, "streams")
	app.expectProgress(t)

	static := []string{"group.instance.id=second", "state.dir=" + t.TempDir()}
	second := app.start(t, "streams", static...)
	before := app.awaitStable(t, 2, 0)
	explain := []string{"explain", "group", app.id, "-b", c.Bootstrap(), "--format", "json"}
	if _, history := harness.RunArgs(t, harness.Binary(t), explain, patience); !strings.Contains(history, "warmed_up") {
		t.Errorf("no task was warmed up: %s", history)
	}
	app.expectProgress(t)

	second.stop(syscall.SIGTERM)
	app.start(t, "streams", static...)
	app.expectProgress(t)
	if after := app.awaitStable(t, 2, 0); after.epoch != before.epoch {
		t.Errorf("the restart of a static member took the group from epoch %d to %d", before.epoch, after.epoch)
	}
}

// streamsApp is a word count with any number of instances.
type streamsApp struct {
	*wordCount
	cluster cluster.Cluster
	client  *kgo.Client
	id      string
	jars    maven.Set
}

func newStreamsApp(t *testing.T, c cluster.Cluster, id string, jars maven.Set) *streamsApp {
	return &streamsApp{wordCount: newWordCount(t, c, id), cluster: c, client: c.Client(t), id: id, jars: jars}
}

// start starts an instance with an empty state directory.
func (a *streamsApp) start(t *testing.T, protocol string, settings ...string) *program {
	t.Helper()
	args := []string{
		a.cluster.Bootstrap(), a.input, a.output, t.TempDir(), "application.id=" + a.id, "group.protocol=" + protocol,
		"commit.interval.ms=500",
	}
	if protocol == "classic" {
		args = append(args, "session.timeout.ms=6000", "heartbeat.interval.ms=1000")
	}
	instance := compile(t, a.jars, "StreamsWordCount")
	instance.start(t, append(args, settings...)...)
	return instance
}

func (a *streamsApp) configure(t *testing.T, key, value string) {
	t.Helper()
	request := kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: a.id,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: key, Value: &value}},
	}}}
	response, err := request.RequestWith(t.Context(), a.client)
	must(t, err)
	must(t, kerr.ErrorForCode(response.Resources[0].ErrorCode))
}

func (a *streamsApp) expectProgress(t *testing.T) {
	t.Helper()
	a.write(t, kgo.TryCommit)
	a.expectCounts(t)
}

// writeUntilInTransaction writes words until both instances have counts in an open transaction.
func (a *streamsApp) writeUntilInTransaction(t *testing.T) {
	t.Helper()
	admin := a.cluster.Admin(t)
	poll.Until(t, patience, func() error {
		a.write(t, kgo.TryCommit)
		open, err := admin.DescribeProducers(t.Context(), kadm.TopicsSet{a.output: {0: {}, 1: {}}})
		writers := map[int64]bool{}
		open.EachProducer(func(p kadm.DescribedProducer) {
			if p.CurrentTxnStartOffset >= 0 {
				writers[p.ProducerID] = true
			}
		})
		if len(writers) < 2 {
			return errors.Join(err, fmt.Errorf("%d instances have uncommitted counts", len(writers)))
		}
		return nil
	})
}

// streamsGroup sums up the description of a group.
type streamsGroup struct {
	state                            string
	epoch                            int32
	members, active, standby, warmup int
}

func countTasks(tasks []kmsg.TaskIDs) (n int) {
	for _, subtopology := range tasks {
		n += len(subtopology.Partitions)
	}
	return n
}

func (a *streamsApp) awaitGroup(t *testing.T, what string, done func(streamsGroup) bool) (g streamsGroup) {
	t.Helper()
	poll.Until(t, patience, func() error {
		request := kmsg.StreamsGroupDescribeRequest{Groups: []string{a.id}}
		coordinator := kadm.NewClient(a.client).FindGroupCoordinators(t.Context(), a.id)[a.id]
		response, err := request.RequestWith(t.Context(), a.client.Broker(int(coordinator.NodeID)))
		if err != nil {
			return errors.Join(coordinator.Err, err)
		}
		described := response.Groups[0]
		g = streamsGroup{state: described.State, epoch: described.Epoch, members: len(described.Members)}
		for _, m := range described.Members {
			g.active += countTasks(m.Assignment.ActiveTasks)
			g.standby += countTasks(m.Assignment.StandbyTasks)
			g.warmup += countTasks(m.Assignment.WarmupTasks)
		}
		if !done(g) {
			return fmt.Errorf("want %s, got %+v", what, described)
		}
		return nil
	})
	return g
}

func (a *streamsApp) awaitStable(t *testing.T, members, standby int) streamsGroup {
	t.Helper()
	what := fmt.Sprintf("a stable group of %d with %d standby tasks", members, standby)
	return a.awaitGroup(t, what, func(g streamsGroup) bool {
		return g == streamsGroup{"Stable", g.epoch, members, wordCountTasks, standby, 0}
	})
}
