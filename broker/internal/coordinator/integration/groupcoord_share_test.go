package integration_test

import (
	"fmt"
	"reflect"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/coordinator/sharecoord"
	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/security/acl"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/config"
	"gregor/internal/testkit/waittest"
	"gregor/log/vfs/faultfs"
)

func TestShareGroupSurvivesCompactionAndRestart(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		c := openShares(t, dir)
		c.CreateTopic("t", 2)
		c.join("gone", 2)
		c.leave("gone")
		c.join("one", 2)
		epoch := c.join("two", 1).MemberEpoch
		before := c.describe()
		brokertest.Must(t, c.broker.Groups().Shards()[0].Compact(t.Context()))
		c.broker.Stop()

		c = openShares(t, dir)
		end := offsetsEnd(c.broker)
		if resp := c.heartbeat("two", epoch); resp.ErrorCode != 0 || resp.MemberEpoch != epoch {
			t.Errorf("heartbeat after the restart: %+v", resp)
		}
		if after := c.describe(); !reflect.DeepEqual(before, after) || len(after.Members) != 2 {
			t.Errorf("before: %+v\nafter: %+v", before, after)
		}
		if offsetsEnd(c.broker) != end {
			t.Error("an idle heartbeat wrote records")
		}
	})
}

func TestShareGroupKeepsItsIdToItself(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startShares(t)
		c.want(kafkatest.Text(c.heartbeat("m", 1).ErrorMessage), "Share group g not found.")
		c.want(kafkatest.Text(c.describe().ErrorMessage), "Group g not found.")
		c.want(c.deleteOffsets("t"), "group GROUP_ID_NOT_FOUND")
		c.want(c.alter("missing", 0), "UNKNOWN_TOPIC_OR_PARTITION")
		c.want(c.deleteGroup(), "GROUP_ID_NOT_FOUND")

		kafkatest.WantCode(t, "commit", c.CommitOffset("g", "t", 1), nil)
		c.want(kafkatest.Text(c.heartbeat("m", 0, "t").ErrorMessage), "Group g is not a share group.")
		c.want(c.alter("t", 0), "group GROUP_ID_NOT_FOUND")
		c.want(c.deleteGroup(), "ok")

		c.join("m", 2)
		kafkatest.WantCode(t, "commit", c.CommitOffset("g", "t", 1), kerr.GroupIDNotFound)
		c.leave("m")
		c.broker.Groups().Expire()
		c.want(c.describe().GroupState, "Empty")
	})
}

func TestShareGroupFollowsItsTopic(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startShares(t)
		c.join("m", 2)
		kafkatest.Do[*kmsg.CreatePartitionsResponse](c.Client, 3, kafkatest.CreatePartitionsRequest("t", 3))
		c.join("m", 3)
		c.want(c.offsets(), "t-0 -1/-1, t-1 -1/-1, t-2 0/0")

		c.broker.DeleteTopic("t")
		waittest.Until(t, func() error { return waittest.Equal(len(c.heartbeat("m", 0, "t").Assignment.TopicPartitions), 0) })
		c.want(c.offsets(), "")
		c.CreateTopic("t", 1)
		if got := c.join("m", 1).Assignment.TopicPartitions[0].TopicID; got != c.key().TopicID {
			t.Errorf("the member has topic id %x", got)
		}
		c.want(c.offsets(), "t-0 -1/-1")
	})
}

func TestTopicReplacedWhileTheShareGroupIsNotLoaded(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startShares(t)
		c.want(c.alter("t", 0), "ok")
		b, epoch := c.broker, c.broker.Partition(replica.OffsetsTopic, 0).LeaderEpoch()
		b.SetLeader(replica.OffsetsTopic, 0, brokertest.Neighbour, epoch+1)
		b.DeleteTopic("t")
		c.CreateTopic("t", 1)
		end := offsetsEnd(b)
		b.SetLeader(replica.OffsetsTopic, 0, b.NodeID(), epoch+2)
		waittest.Until(t, func() error { return waittest.Equal(offsetsEnd(b), end+1) })
		b.AwaitCoordinators()
		c.want(c.offsets(), "")
	})
}

func TestShareOffsetsAndLag(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startShares(t, "gregor.metrics.listener", "127.0.0.1:0")
		c.write(6)
		c.want(c.offsets("t", "missing"), "t-0 -1/-1, t-1 -1/-1, missing-0 -1/-1, missing-1 -1/-1")
		c.want(c.alter("t", 1, -2, 0), "ok INVALID_REQUEST UNKNOWN_TOPIC_OR_PARTITION")
		c.want(c.offsets(), "t-0 1/5")

		c.join("m", 2)
		c.want(c.fetch("m", 0, true), "[1 5]")
		c.fetch("m", 1, false, 1, 3, 4)
		c.want(c.offsets(), "t-0 2/2, t-1 0/0")
		page := c.broker.Scrape()
		for _, line := range []string{
			`gregor_group_offset{group="g",topic="t",partition="0"} 2`,
			`gregor_group_lag{group="g",topic="t",partition="0"} 2`,
			`gregor_group_members{group="g"} 1`,
		} {
			if !strings.Contains(page, line+"\n") {
				t.Errorf("the metrics lack %s", line)
			}
		}
		c.want(c.alter("t", 0), "group NON_EMPTY_GROUP")
		c.want(c.deleteOffsets("t"), "group NON_EMPTY_GROUP")
		c.want(c.deleteGroup(), "NON_EMPTY_GROUP")
	})
}

// The first member's session stays open, so the partition's leader keeps the old state in memory.
func TestLeaderNoticesChangedShareOffsets(t *testing.T) {
	for name, change := range map[string]func(*shareClient) string{
		"altered":         func(*shareClient) string { return "ok" },
		"offsets deleted": func(c *shareClient) string { return c.deleteOffsets("t") },
		"group deleted":   (*shareClient).deleteGroup,
	} {
		brokertest.Subtest(t, name, func(t testing.TB) {
			c := startShares(t)
			c.write(3)
			c.want(c.alter("t", 0), "ok")
			c.want(c.fetch("old", 0, true), "[0 2]")
			c.fetch("old", 1, false, 0, 1, 2)
			c.want(change(c), "ok")
			c.want(c.alter("t", 1), "ok")
			next := &shareClient{c.broker.Dial(), c.broker, c.state}
			acquired := next.fetch("new", 0, true)
			if acquired == "" { // the fetch that finds the state changed is told to try again
				acquired = next.fetch("new", 1, true)
			}
			c.want(acquired, "[1 2]")
		})
	}
}

func TestShareGroupDeletionRemovesTheStateFirst(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		c := openShares(t, dir)
		c.CreateTopic("t", 2)
		c.CreateTopic("other", 1)
		c.want(c.alter("t", 0, 0), "ok ok")
		c.want(c.deleteOffsets("other"), "UNKNOWN_TOPIC_OR_PARTITION")
		c.state.failing.Store(true)
		c.want(c.alter("t", 1), "COORDINATOR_NOT_AVAILABLE")
		c.want(c.deleteOffsets("t"), "COORDINATOR_NOT_AVAILABLE")
		c.want(c.deleteGroup(), "COORDINATOR_NOT_AVAILABLE")
		c.want(fmt.Sprint(c.describe().GroupState, " ", c.stateEpoch()), "Empty 2")
		c.broker.Stop()

		c = openShares(t, dir)
		waittest.Until(t, func() error { return waittest.Equal(c.stateEpoch(), 0) })
		c.want(c.deleteGroup(), "ok")
		c.broker.Stop()
		c = openShares(t, dir)
		c.want(errorName(c.describe().ErrorCode), "GROUP_ID_NOT_FOUND")
	})
}

func TestShareInitializationIsRetried(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startShares(t)
		leftover := []sharecoord.Initialization{{Key: c.key(), StateEpoch: 1000, StartOffset: 7}}
		if err := c.state.Initialize(t.Context(), leftover)[0]; err != nil {
			t.Fatal(err)
		}
		c.state.failing.Store(true)
		c.heartbeat("m", 0, "t")
		waittest.For(t, func() bool { return c.state.failed.Load() > 0 })
		c.state.failing.Store(false)
		c.join("m", 2)
		c.want(c.offsets(), "t-0 -1/-1, t-1 -1/-1")
	})
}

func TestShareOperationsWaitForTheCallInProgress(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startShares(t)
		release := c.state.hold()
		c.heartbeat("m", 0, "t")
		c.leave("m")
		var waiting []*brokertest.Exchange
		for offset := range int64(16) {
			waiting = append(waiting, c.broker.Call(0, alterRequest("t", offset)))
		}
		c.want(c.alter("t", 99), "group COORDINATOR_LOAD_IN_PROGRESS")
		release()
		for _, call := range waiting {
			c.want(alterResult(call.Response()), "ok")
		}
	})
}

func TestShareGroupOnFullDisk(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, faults := brokertest.StartFaulty(t, t.TempDir(), quickShares()...)
		c := &shareClient{Client: b.Dial(), broker: b}
		c.FindCoordinator("g")
		c.CreateTopic("t", 2)
		makeRoom := fillDisk(faults)
		c.want(errorName(c.heartbeat("one", 0, "t").ErrorCode), "NOT_COORDINATOR")
		c.want(c.alter("t", 0), "group NOT_COORDINATOR")
		c.want(errorName(c.describe().ErrorCode), "GROUP_ID_NOT_FOUND")
		makeRoom()

		c.join("one", 2)
		before := c.describe()
		makeRoom = fillDisk(faults)
		c.want(errorName(c.heartbeat("two", 0, "t").ErrorCode), "NOT_COORDINATOR")
		if after := c.describe(); !reflect.DeepEqual(before, after) {
			t.Errorf("before: %+v\nafter: %+v", before, after)
		}
		makeRoom()

		c.leave("one")
		makeRoom = fillDisk(faults)
		c.want(c.deleteGroup(), "NOT_COORDINATOR")
		makeRoom()
		c.want(c.offsets(), "t-0 -1/-1, t-1 -1/-1")
		c.want(c.deleteGroup(), "ok")
	})
}

// A failed write reloads the group, which then finds the deleted topic again.
func TestShareGroupRestsBetweenFailedRemovalsOfATopic(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, faults := brokertest.StartFaulty(t, t.TempDir(), quickShares()...)
		c := &shareClient{Client: b.Dial(), broker: b}
		c.FindCoordinator("g")
		c.CreateTopic("t", 2)
		c.want(c.alter("t", 0), "ok")
		end, began := offsetsEnd(b), time.Now()
		var attempts atomic.Int32
		twice := func(op faultfs.Op) bool {
			toOffsets := strings.Contains(op.Name, replica.OffsetsTopic) && strings.HasSuffix(op.Name, ".log")
			return op.Kind == faultfs.Write && toOffsets && attempts.Add(1) <= 2
		}
		faults.Add(faultfs.Rule{Match: twice, Err: syscall.ENOSPC})
		b.DeleteTopic("t")
		waittest.Until(t, func() error { return waittest.Equal(offsetsEnd(b), end+1) })
		if took := time.Since(began); took < 2*time.Second {
			t.Errorf("three attempts within %v", took)
		}
		c.want(c.offsets(), "")
	})
}

func TestShareGroupInACluster(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		cluster := brokertest.StartCluster(t, 3, quickShares("offsets.commit.timeout.ms", "600000")...)
		cluster.CreateTopic(replica.OffsetsTopic, []int32{1, 0, 2})
		cluster.CreateTopic("t", []int32{2})
		dial := func(id int) *shareClient {
			return &shareClient{Client: cluster.Brokers[id].Dial(), broker: cluster.Brokers[id]}
		}
		c := dial(1)
		c.Coordinator(4, coordinator.GroupKey, "g")
		dial(2).write(4)
		waittest.Until(t, func() error { return waittest.Equal(c.alter("t", 1), "ok") })
		epoch := c.join("m", 1).MemberEpoch
		c.want(c.offsets(), "t-0 1/3")
		c.want(dial(0).offsets(), "NOT_COORDINATOR")

		cluster.Brokers[1].Kill()
		c = dial(0)
		waittest.Until(t, func() error { return waittest.Equal(c.offsets(), "t-0 1/3") })
		c.want(errorName(c.heartbeat("m", epoch).ErrorCode), "ok")
	})
}

func TestShareGroupRights(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.Start(t, t.TempDir(), quickShares(append(brokertest.WithUsers("admin", "alice"),
			"authorizer.class.name", config.StandardAuthorizer, "super.users", "User:admin")...)...)
		admin, c := &shareClient{Client: b.DialAs("admin")}, &shareClient{Client: b.DialAs("alice")}
		allow := func(kind kmsg.ACLResourceType, name string, op kmsg.ACLOperation) {
			kafkatest.Do[*kmsg.CreateACLsResponse](admin.Client, 3, &kmsg.CreateACLsRequest{
				Creations: []kmsg.CreateACLsRequestCreation{{
					ResourceType: kind, ResourceName: name, ResourcePatternType: acl.Literal, Principal: "User:alice",
					Host: "*", Operation: op, PermissionType: acl.Allow,
				}},
			})
		}
		const noGroup, noTopic = "GROUP_AUTHORIZATION_FAILED", "TOPIC_AUTHORIZATION_FAILED"
		admin.FindCoordinator("g")
		admin.CreateTopic("t", 2)
		admin.join("m", 2)
		c.want(errorName(c.describe().ErrorCode), noGroup)
		c.want(c.offsets(), noGroup)

		allow(kmsg.ACLResourceTypeGroup, "g", kmsg.ACLOperationDescribe)
		if d := c.describe(); errorName(d.ErrorCode) != noTopic || len(d.Members) > 0 {
			t.Errorf("described without the right to the topic: %+v", d)
		}
		c.want(c.offsets(), "")
		c.want(c.offsets("missing"), noTopic+", "+noTopic)
		c.want(errorName(c.heartbeat("x", 0, "t").ErrorCode), noGroup)
		c.want(c.alter("t", 0), "group "+noGroup)

		allow(kmsg.ACLResourceTypeGroup, "g", kmsg.ACLOperationRead)
		c.want(errorName(c.heartbeat("x", 0, "t").ErrorCode), noTopic)
		allow(kmsg.ACLResourceTypeTopic, "t", kmsg.ACLOperationDescribe)
		c.want(errorName(c.describe().ErrorCode), "ok")
		c.leave("m")
		c.want(c.alter("t", 0), noTopic)
		c.want(c.deleteOffsets("t"), "group "+noGroup)

		allow(kmsg.ACLResourceTypeGroup, "g", kmsg.ACLOperationDelete)
		c.want(c.deleteOffsets("t"), noTopic)
		c.want(c.offsets(), "t-0 -1/-1, t-1 -1/-1")
		allow(kmsg.ACLResourceTypeTopic, "t", kmsg.ACLOperationRead)
		c.want(c.alter("t", 0), "ok")
		c.want(c.deleteOffsets("t"), "ok")
	})
}

func TestAJoinWaitsForTheFirstPartitions(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startShares(t)
		waittest.For(t, func() bool { // the first call has to create the topic of the states
			return c.state.ReadSummary(t.Context(), []sharestate.Key{c.key()})[0].Err == nil
		})
		first := c.heartbeat("a", 0, "t")
		if a := first.Assignment; a == nil || len(a.TopicPartitions) != 1 || len(a.TopicPartitions[0].Partitions) != 2 {
			t.Fatalf("the first response is %+v", first)
		}
		kafkatest.WantCode(t, "the next heartbeat", c.heartbeat("a", first.MemberEpoch).ErrorCode, nil)
	})
}

func TestAJoinThatHasWaitedInVainGetsItsPartitionsLater(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startShares(t)
		release := c.state.hold()
		resp := c.heartbeat("a", 0, "t")
		if resp.ErrorCode != 0 || len(resp.Assignment.TopicPartitions) > 0 {
			t.Fatalf("the first response is %+v", resp)
		}
		release()
		waittest.For(t, func() bool {
			resp = c.heartbeat("a", resp.MemberEpoch)
			return resp.Assignment != nil && len(resp.Assignment.TopicPartitions) == 1
		})
	})
}
