package integration_test

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/metanode"
	"gregor/broker/internal/mirror/control"
	"gregor/broker/internal/mirror/link"
	"gregor/broker/internal/mirror/progress"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/protocol"
	"gregor/internal/protocol/mirrorapi"
	"gregor/internal/testkit/waittest"
)

const groupConfig = kmsg.ConfigResourceTypeGroupConfig

// queueSide is a side whose share state a test can set, and whose copy of the topic t-out can seem to lag.
type queueSide struct {
	*side
	stores *progress.Stores
	lags   atomic.Bool
}

func startQueues(t testing.TB, settings ...string) *queueSide {
	s := new(queueSide)
	s.side = startWith(t, t.TempDir(), func(c *control.Config) {
		s.stores = c.Progress
		report := c.Report
		c.Report = func(name string) []link.PartitionReport {
			all := report(name)
			for i, r := range all {
				if r.Topic == "t-out" && s.lags.Load() {
					all[i].HighWatermark, all[i].LastStable = 0, 0
				}
			}
			return all
		}
	}, append(settings, "share.coordinator.state.topic.num.partitions", "1",
		"errors.deadletterqueue.topic.name.prefix", "t-")...)
	return s
}

// setShare replaces the state of a group in t-0.
func (s *queueSide) setShare(group string, start int64, batches ...sharestate.Batch) {
	s.T.Helper()
	s.FindCoordinator(group)
	waittest.For(s.T, func() bool {
		return s.stores.Groups.StartCopiedShares(s.T.Context(), group, map[string]map[int32]int64{"t": {0: start}}) == nil
	})
	keys := []sharestate.Key{{Group: group, TopicID: s.broker.Topic("t").ID}}
	states := []sharestate.State{{StartOffset: start, Batches: batches}}
	brokertest.Must(s.T, s.stores.Shares.WriteStates(s.T.Context(), keys, states))
}

func (s *side) awaitShare(group, want string) {
	s.T.Helper()
	waittest.For(s.T, func() bool {
		shares, _ := ask[[]progress.Share](s, string(progress.AskShares), []byte(group))
		return len(shares) == 1 && fmt.Sprint(shares[0].Start, shares[0].Batches) == want
	})
}

func (s *queueSide) awaitGroupKey(group, key, want string) {
	s.T.Helper()
	waittest.Until(s.T, func() error { return waittest.Equal(s.stores.GroupSettings.Keys(group)[key], want) })
}

func (s *side) awaitDelivered(floor int64) {
	s.T.Helper()
	waittest.For(s.T, func() bool {
		all, _ := ask[[]progress.Delivery](s, string(progress.AskDeliveries), struct{}{})
		return len(all) == 1 && all[0].Cursor.Floor == floor && !all[0].InRound
	})
}

func (s *side) adoptFrom(source *side) {
	s.T.Helper()
	back := linkTo(source.broker.Addr())
	back.Adopt = true
	s.must(mirrorapi.Create, back)
}

func job(offset int64, state sharestate.DeliveryState, deliveries int16) sharestate.Batch {
	return sharestate.Batch{First: offset, Last: offset, State: state, DeliveryCount: deliveries}
}

func TestShareProgressMovesThereAndBack(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := startQueues(t), startQueues(t)
		source.fill("t", "gregor.retention.groups", "g")
		source.setShare("g", 3)
		source.setShare("other", 1)
		wantText(t, mirror.must(mirrorapi.Create, linkTo(source.broker.Addr())), "progress of these share groups is not copied")
		mirror.awaitShare("g", "3 []")
		source.setShare("g", 0, job(0, sharestate.Available, 2), job(1, sharestate.Archiving, 5), job(2, sharestate.Acknowledged, 1))
		mirror.promoteUntil("")
		mirror.awaitShare("g", "0 [[0 0 0 2] [1 1 3 5] [2 2 2 1]]")
		if strings.Contains(mirror.log.String(), "unfinished") {
			t.Error("the copy was counted as a loss of jobs")
		}

		mirror.awaitState("t", mirrorapi.Promoted)
		mirror.setShare("g", 1)
		source.adoptFrom(mirror.side)
		source.promoteUntil("")
		source.awaitShare("g", "1 []")
	})
}

func TestShareGroupsThatDifferStopAPromotion(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := startQueues(t), startQueues(t)
		source.fill("t")
		mirror.must(mirrorapi.Create, linkTo(source.broker.Addr()))
		for _, group := range []string{"g-rehearsed", "g-deleted", "g-active"} {
			source.setShare(group, 1)
			mirror.awaitShare(group, "1 []")
		}
		mirror.setShare("g-rehearsed", 2)
		kafkatest.Do[*kmsg.DeleteGroupsResponse](source.Client, 2, &kmsg.DeleteGroupsRequest{Groups: []string{"g-deleted"}})
		member := &kmsg.ShareGroupHeartbeatRequest{GroupID: "g-active", MemberID: "m", SubscribedTopicNames: []string{"t"}}
		waittest.For(t, func() bool {
			return kafkatest.Do[*kmsg.ShareGroupHeartbeatResponse](mirror.Client, 1, member).ErrorCode == 0
		})
		source.setShare("g-active", 3)
		wantText(t, mirror.awaitRefusal(), `at the source: "g-rehearsed"`, `no longer shows: "g-deleted"`, `not copied: "g-active"`)

		member.MemberEpoch = -1
		kafkatest.Do[*kmsg.ShareGroupHeartbeatResponse](mirror.Client, 1, member)
		kafkatest.Do[*kmsg.DeleteGroupsResponse](mirror.Client, 2, &kmsg.DeleteGroupsRequest{
			Groups: []string{"g-deleted", "g-rehearsed"},
		})
		mirror.promoteUntil("")
		mirror.awaitShare("g-rehearsed", "1 []")
		mirror.awaitShare("g-active", "3 []")
	})
}

func TestProgressWaitsForTheRecordsThatItRestsOn(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := startQueues(t), startQueues(t)
		source.CreateTopic("t-out", 1, "errors.deadletterqueue.group.enable", "true")
		source.fill("t", "gregor.deliver.to", "t-out", "gregor.deliver.after.ms", "1")
		source.fill("t-out.replayed")
		source.awaitDelivered(3)
		source.commit("g", 3)
		source.setShare("g-queue", 3)
		replayed := func() bool {
			origins, _ := ask[map[string]protocol.Origins](mirror.side, string(protocol.TopicOrigins), struct{}{})
			return origins["t-out.replayed"].At(2) != ""
		}

		mirror.lags.Store(true)
		mirror.must(mirrorapi.Create, linkTo(source.broker.Addr()))
		mirror.awaitValues("t", "a", "b", "c")
		for _, witness := range []string{"g-round-1", "g-round-2"} {
			source.commit(witness, 1)
			mirror.awaitOffset(witness, 0)
		}
		mirror.awaitOffset("g", 0)
		mirror.awaitShare("g-queue", "0 []")
		if got := mirror.must(string(progress.AskDeliveries), struct{}{}); got != "null" || replayed() {
			t.Errorf("deliveries %s and replays %v count without their records", got, replayed())
		}

		mirror.lags.Store(false)
		mirror.awaitOffset("g", 3)
		mirror.awaitShare("g-queue", "3 []")
		mirror.awaitDelivered(3)
		waittest.For(t, replayed)

		mirror.must(mirrorapi.Pause, named("t-out"))
		source.write("t", "d")
		source.awaitDelivered(4)
		mirror.awaitValues("t", "a", "b", "c", "d")
		mirror.awaitRound()
		mirror.awaitRound()
		wantText(t, mirror.must(mirrorapi.Failover, named()), "t-out is not being copied", "without waiting for these topics")
		mirror.awaitValues("t-out", "a", "b", "c", "d")
	})
}

func TestAnOpenTransactionDoesNotHoldOffsetsUp(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := linked(t)
		source.beginTransaction("open")
		source.commit("g", 2)
		mirror.awaitOffset("g", 2)
	})
}

func TestDelayedRecordsMoveThereAndBack(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := start(t), start(t)
		source.CreateTopic("t-out", 1)
		source.fill("t", "gregor.deliver.to", "t-out", "gregor.deliver.after.ms", "1")
		source.awaitDelivered(3)
		source.SetTopicConfig("t", "gregor.deliver.after.ms", "3600000")
		source.write("t", "d")
		waittest.For(t, func() bool { return source.must(string(progress.AskWaiting), struct{}{}) != "null" })
		mirror.must(mirrorapi.Create, linkTo(source.broker.Addr()))
		mirror.awaitDelivered(3)
		mirror.promoteUntil("could be delivered")
		source.SetTopicConfig("t-out", "gregor.write.enabled", "false")
		for _, half := range []string{"t", "t-out"} {
			waittest.For(t, func() bool {
				_, err := ask[any](mirror, mirrorapi.Promote, mirrorapi.StopRequest{Selection: named(half), QuietMs: 1})
				return err != nil && strings.Contains(err.Error(), "name them too")
			})
		}
		mirror.promoteUntil("")
		mirror.awaitState("t", mirrorapi.Promoted)
		for _, s := range []*side{source, mirror} {
			s.SetTopicConfig("t", "gregor.deliver.after.ms", "1")
		}
		mirror.awaitValues("t-out", "a", "b", "c", "d")

		source.adoptFrom(mirror)
		source.promoteUntil("")
		source.write("t", "e")
		source.awaitValues("t-out", "a", "b", "c", "d", "e")
	})
}

func TestGroupSettingsFollowUntilTheGroupHasMoved(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		const key = "share.delivery.count.limit"
		source, mirror := startQueues(t), startQueues(t)
		source.fill("t")
		source.fill("t2", "gregor.retention.groups", "g-stays")
		source.setShare("g", 1)
		source.commit("g-cleared", 1)
		mirror.MustAlter(groupConfig, "g-local", kafkatest.Set(key, "9"))
		groups := []string{"g", "g-cleared", "g-local", "g-new", "other", "g-stays"}
		for _, group := range groups {
			source.MustAlter(groupConfig, group, kafkatest.Set(key, "3"))
		}
		mirror.must(mirrorapi.Create, linkTo(source.broker.Addr()))
		mirror.awaitGroupKey("g-cleared", key, "3")
		source.MustAlter(groupConfig, "g-cleared", kafkatest.Delete(key))
		mirror.promoteUntil("", "t")

		for _, group := range groups {
			source.MustAlter(groupConfig, group, kafkatest.Set(key, "4"))
		}
		source.MustAlter(groupConfig, "g", kafkatest.Delete(key))
		kafkatest.Do[*kmsg.DeleteGroupsResponse](source.Client, 2, &kmsg.DeleteGroupsRequest{Groups: []string{"g"}})
		mirror.promoteUntil("")
		var got []string
		for _, group := range groups {
			got = append(got, mirror.stores.GroupSettings.Keys(group)[key])
		}
		if want := []string{"3", "", "9", "3", "", "4"}; !slices.Equal(got, want) {
			t.Errorf("the groups %q have %q, want %q", groups, got, want)
		}
		mirror.awaitShare("g", "1 []")
	})
}

func TestProgressNeedsRightsAtTheSource(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source := startQueues(t, append(brokertest.WithUsers("admin", "copy"),
			"authorizer.class.name", "kafka.security.authorizer.AclAuthorizer", "super.users", "User:admin")...)
		source.Client = source.broker.DialAs("admin")
		source.CreateTopic("t-out", 1)
		source.fill("t", "gregor.deliver.to", "t-out", "gregor.deliver.after.ms", "1")
		source.awaitDelivered(3)
		source.setShare("g", 1)
		source.MustAlter(groupConfig, "g", kafkatest.Set("errors.deadletterqueue.topic.name", "t-out"),
			kafkatest.Set("errors.deadletterqueue.copy.record.enable", "true"))

		user := &side{Client: source.broker.DialAs("copy")}
		wantNothing := func(question string, in any) {
			if got := user.must(question, in); got != "null" {
				t.Errorf("%s shows %s to a user without rights", question, got)
			}
		}
		wantNothing(string(progress.AskDeliveries), struct{}{})
		wantNothing(string(progress.AskGroupSettings), struct{}{})
		user.refuses(string(progress.AskShares), []byte("g"), "DESCRIBE")
		source.allow("copy", api.Describe, api.Group("g"))
		wantNothing(string(progress.AskShares), []byte("g"))

		source.allow("copy", api.Read, api.Topic("*"))
		source.allow("copy", api.DescribeConfigs, api.Topic("*"))
		mirror := startQueues(t)
		wantText(t, mirror.must(mirrorapi.Create, loginAt(source.side, "copy")), "DESCRIBE_CONFIGS on them")
		wantText(t, mirror.awaitRefusal(), "DESCRIBE_CONFIGS on them")
		source.allow("copy", api.DescribeConfigs, api.Group("g"))
		mirror.promoteUntil("")
		wantText(t, mirror.stores.GroupSettings.Keys("g")[metanode.CopierKey], "name=admin")
	})
}

func TestProgressPassesThroughACluster(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		first, last := startQueues(t), startQueues(t)
		c := brokertest.StartCluster(t, 3, "offsets.topic.num.partitions", "3", "share.coordinator.state.topic.num.partitions", "3")
		first.CreateTopic("t-out", 1)
		first.fill("t", "gregor.deliver.to", "t-out", "gregor.deliver.after.ms", "1")
		first.awaitDelivered(3)
		groups := []string{"g0", "g1", "g2"}
		for _, group := range groups {
			first.setShare(group, 1, job(2, sharestate.Acknowledged, 1))
		}
		middle := sideOf(c.Brokers[1])
		middle.must(mirrorapi.Create, linkTo(first.broker.Addr()))
		middle.promoteUntil("")
		middle.awaitState("t", mirrorapi.Promoted)
		sideOf(c.Leader("t", 0)).write("t", "d")

		last.must(mirrorapi.Create, linkTo(middle.broker.Addr()))
		last.awaitValues("t-out", "a", "b", "c", "d")
		last.promoteUntil("")
		last.write("t", "e")
		last.awaitValues("t-out", "a", "b", "c", "d", "e")
		for _, group := range groups {
			last.awaitShare(group, "1 [[2 2 2 1]]")
		}
	})
}

func TestAStreamsGroupJoinsOnItsCopiedOffsets(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := linked(t)
		heartbeat := func(s *side, epoch int32) {
			req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
			req.Group, req.MemberID, req.MemberEpoch = "g", "m", epoch
			if epoch == 0 {
				req.RebalanceTimeoutMillis, req.ProcessID = 60_000, new("p")
				req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = []kmsg.TaskIDs{}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
				req.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{
					Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{SubtopologyID: "0", SourceTopics: []string{"t"}}},
				}
			}
			kafkatest.WantCode(t, "heartbeat", kafkatest.Do[*kmsg.StreamsGroupHeartbeatResponse](s.Client, 0, req).ErrorCode, nil)
		}
		source.commit("g", 2)
		source.MustAlter(groupConfig, "g", kafkatest.Set("streams.num.standby.replicas", "1"))
		heartbeat(source, 0)
		heartbeat(source, -1)
		mirror.promoteUntil("")
		heartbeat(mirror, 0)
		mirror.awaitOffset("g", 2)
		wantText(t, mirror.Config(groupConfig, "g", "streams.num.standby.replicas"), "1")

		heartbeat(mirror, -1)
		mirror.commit("g", 3)
		mirror.awaitState("t", mirrorapi.Promoted)
		source.adoptFrom(mirror)
		source.promoteUntil("")
		heartbeat(source, 0)
		source.awaitOffset("g", 3)
	})
}
