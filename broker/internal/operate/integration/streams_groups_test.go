package integration_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/operate/inspect/groupexplain"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/config"
	"gregor/internal/testkit/waittest"
)

func quickStreams(more ...string) []string {
	return append(more, "group.streams.initial.rebalance.delay.ms", "0", "group.streams.assignment.interval.ms", "0",
		"group.streams.acceptable.recovery.lag", "1")
}

// streamThread is a member of group "g". It never reports its tasks, and so gives none up.
type streamThread struct {
	kafka   *kafkatest.Client
	next    kmsg.StreamsGroupHeartbeatRequest
	started bool // it has been given an active task
}

// startThread joins with a topology that reads source and the repartition topic "g-keyed", and has a store.
func startThread(c *kafkatest.Client, id, source string) *streamThread {
	m := newThread(c, id, source)
	m.beat()
	return m
}

func newThread(c *kafkatest.Client, id, source string) *streamThread {
	none := []kmsg.TaskIDs{}
	return &streamThread{kafka: c, next: kmsg.StreamsGroupHeartbeatRequest{
		Group: "g", MemberID: id, ProcessID: &id, RebalanceTimeoutMillis: 300_000,
		ActiveTasks: none, StandbyTasks: none, WarmupTasks: none, TaskOffsets: []kmsg.TaskOffset{},
		Topology: &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{
			SubtopologyID: "<0>", SourceTopics: []string{source}, StateChangelogTopics: []kmsg.TopicInfo{{Topic: "g-log"}},
			RepartitionSourceTopics: []kmsg.TopicInfo{{Topic: "g-keyed", NumPartitions: 1}},
		}}},
	}}
}

func (m *streamThread) beat() {
	r := kafkatest.Do[*kmsg.StreamsGroupHeartbeatResponse](m.kafka, 1, &m.next)
	kafkatest.WantCode(m.kafka.T, "heartbeat", r.ErrorCode, nil)
	m.next = kmsg.StreamsGroupHeartbeatRequest{
		Group: "g", MemberID: m.next.MemberID, MemberEpoch: r.MemberEpoch, RebalanceTimeoutMillis: -1,
	}
	m.started = m.started || len(r.ActiveTasks) > 0
}

func (m *streamThread) leave() {
	m.next.MemberEpoch = -1
	m.beat()
}

func TestStreamsGroupWithWrongTopics(t *testing.T) {
	f := startGroupPages(t, quickStreams()...)
	m := startThread(f.kafka, "a", "late")
	const missing = "Source topics late are missing. Create them."
	f.Get("/api/v1/groups/g/explain").Want(200, missing, `"stuck"`)
	f.Get("/groups/g").Want(200, missing).Without("rebalance is in progress")
	f.Get("/").Want(200, missing)
	f.want(f.lags("state=NotReady&type=streams"), "g=-")

	m.leave()
	await(f.Broker, "g", missing)
	f.kafka.CreateTopic("late", 3)
	f.kafka.CreateTopic("g-log", 2)
	await(f.Broker, "g", "g-log has different number of partitions: expected 3, found 2. ")

	kafkatest.Do[*kmsg.StreamsGroupHeartbeatResponse](f.kafka, 1, &newThread(f.kafka, "b", "t").next)
	await(f.Broker, "g", "refused for a changed topology", "group.protocol=classic")
}

func TestStreamsGroupFromWarmupToShutdown(t *testing.T) {
	f := startGroupPages(t, quickStreams()...)
	f.commit("g", "t", 7, 3)
	a := startThread(f.kafka, "a", "t")
	waittest.For(t, func() bool { a.beat(); return a.started })
	f.await(func() string { return f.offsets("g") }, "g-keyed-0@-+- t-0@7+3 t-1@3+1")

	b := startThread(f.kafka, "b", "t")
	await(f.Broker, "g", `is warming up task "<0>_1", and has not reported`)
	f.want(fmt.Sprint(*f.detail("g").Members.Items[1].Tasks), "{[] [] [<0>_1]}")
	at := func(offset int64) []kmsg.TaskOffset {
		return []kmsg.TaskOffset{{SubtopologyID: "<0>", Partition: 1, Offset: offset}}
	}
	b.next.TaskOffsets, b.next.TaskEndOffsets = at(10), at(50)
	b.beat()
	f.Get("/groups/g").Want(200, "Warm-up tasks &lt;0&gt;_1", "40 offsets behind").Without("<0>")

	b.next.TaskOffsets = at(50)
	b.beat()
	a.beat()
	await(f.Broker, "g", "finished warming up", `(member "...a") to give up tasks`)

	b.next.ShutdownApplication = true
	b.leave()
	await(f.Broker, "g", "asked the whole application to shut down", "told to stop too")
	a.leave()
	await(f.Broker, "g", "asked the whole application to shut down")

	f.commit("g", "g-keyed", 0)
	plan, moves := f.plan("g", `{"to":"earliest","dry_run":true}`)
	f.want(moves, "t-0:7>0 t-1:3>0")
	f.want(fmt.Sprint(plan.Warnings), "[The application keeps its state, so records that it reads again count twice.]")
}

func TestStreamsGroupExplanationRights(t *testing.T) {
	f := startGroupExplainer(t, quickStreams(append(brokertest.WithUsers("admin", "app"),
		"authorizer.class.name", config.StandardAuthorizer, "super.users", "User:admin")...)...)
	c := f.DialAs("admin")
	c.CreateTopic("t", 1)
	c.FindCoordinator("g")
	f.AwaitCoordinators()
	for user, kind := range map[string]kmsg.ACLResourceType{"*": kmsg.ACLResourceTypeGroup, "app": kmsg.ACLResourceTypeTopic} {
		allow := &kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{
			ResourceType: kind, ResourceName: "*", ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
			Principal: "User:" + user, Host: "*", Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow,
		}}}
		kafkatest.WantCode(t, "ACL", kafkatest.Do[*kmsg.CreateACLsResponse](c, 3, allow).Results[0].ErrorCode, nil)
	}
	startThread(f.DialAs("app"), "a", "t")
	await(f.Broker, "g", "could not create them", "CREATE", "g-log")

	e, err := groupexplain.Explain(t.Context(), callerOn(f.Broker, "alice"), "g")
	troubled, _, _ := groupexplain.Troubled(t.Context(), callerOn(f.Broker, "alice"))
	if text := fmt.Sprint(e, troubled); err != nil || strings.Contains(text, "g-log") || !strings.Contains(text, "is hidden") {
		t.Errorf("alice gets %s, %v", text, err)
	}
}
