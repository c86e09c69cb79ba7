package integration_test

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/inspect/groupexplain"
	"gregor/broker/internal/operate/inspect/groupview"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/config"
	"gregor/internal/protocol"
	"gregor/internal/testkit/waittest"
)

var extraGroups = flag.Int("extra-groups", 5, "stuck groups beyond MaxTroubled")

// groupExplainer is a broker without HTTP whose wall clock can be moved ahead.
type groupExplainer struct {
	*brokertest.Broker
	ahead atomic.Int64
}

func startGroupExplainer(t testing.TB, settings ...string) *groupExplainer {
	f := new(groupExplainer)
	now := func() time.Time { return time.Now().Add(time.Duration(f.ahead.Load())) }
	f.Broker = brokertest.New(t, broker.Config{Now: now}, t.TempDir(), kafkatest.QuickGroups(settings...)...)
	f.MustStart()
	return f
}

func callerOn(b *brokertest.Broker, user string) relay.Caller {
	return brokertest.Part[*relay.Registry](b).
		NewCaller(api.Principal{Type: "User", Name: user}, netip.MustParseAddrPort("192.0.2.1:5"))
}

// await waits until the summary of a group has all the texts.
func await(b *brokertest.Broker, id string, texts ...string) (e groupexplain.Explanation) {
	b.T.Helper()
	var err error
	matches := false
	defer func() {
		if !matches {
			b.T.Logf("want %q, got %q, %v", texts, e.Summary, err)
		}
	}()
	waittest.For(b.T, func() bool {
		e, err = groupexplain.Explain(b.T.Context(), callerOn(b, "admin"), id)
		matches = err == nil
		for _, text := range texts {
			matches = matches && strings.Contains(strings.Join(e.Summary, " "), text)
		}
		return matches
	})
	return e
}

// commitAsReader commits with a leader epoch, as a client does that has read a record.
func commitAsReader(c *kafkatest.Client, group, topic string, offset int64) {
	c.T.Helper()
	req := kafkatest.OffsetCommitRequest(group, topic, 0, offset)
	req.Topics[0].Partitions[0].LeaderEpoch = 0
	kafkatest.WantCode(c.T, group, kafkatest.Do[*kmsg.OffsetCommitResponse](c, 8, req).Topics[0].Partitions[0].ErrorCode, nil)
}

// awaitArrivals lets the coordinator see the records that wait for the groups, before a test moves the clock.
func awaitArrivals(b *brokertest.Broker, groups ...string) {
	for _, id := range groups {
		await(b, id, "Its lag is")
	}
}

func (f *groupExplainer) consumer(id string, opts ...kgo.Opt) *kgo.Client {
	client := brokertest.NewClient(f.T, append([]kgo.Opt{
		kgo.SeedBrokers(f.Addr()), kgo.ClientID(id), kgo.ConsumeTopics("t"), kgo.FetchMaxWait(50 * time.Millisecond),
	}, opts...)...)
	f.T.Cleanup(client.CloseAllowingRebalance)
	return client
}

func produceTo(c *kafkatest.Client, topic string, partition int32) {
	c.Produce(topic, partition, kafkatest.Batch(c.T, 0, kafkatest.NewRecord("k", "v", kafkatest.NowMillis())))
}

func TestMemberThatStopsPolling(t *testing.T) {
	for protocol, task := range map[string]string{"classic": "to join", "consumer": "to give up partitions"} {
		t.Run(protocol, func(t *testing.T) {
			f := startGroupExplainer(t, "group.consumer.heartbeat.interval.ms", "20",
				"group.consumer.min.heartbeat.interval.ms", "20", "group.consumer.assignment.interval.ms", "0")
			c := f.Dial()
			c.CreateTopic("t", 2)
			produceTo(c, "t", 0)
			opts := []kgo.Opt{kgo.ConsumerGroup("g"), kgo.HeartbeatInterval(20 * time.Millisecond)}
			if protocol == "consumer" {
				opts = append(opts, kgo.ServerSideBalancer())
			} else {
				opts = append(opts, kgo.Balancers(kgo.RangeBalancer()))
			}
			busy := f.consumer("busy", append(opts, kgo.BlockRebalanceOnPoll())...)
			brokertest.Must(t, busy.PollFetches(t.Context()).Err())
			f.consumer("new", opts...)

			e := await(f.Broker, "g", `Client "new" at 127.0.0.1 joined`,
				`for client "busy" at 127.0.0.1 `+task+", and gives up in")
			if e.Type != protocol || !e.Rebalances[0].InProgress || e.Rebalances[0].WaitingFor[0].Until == nil {
				t.Errorf("got %+v", e)
			}
			busy.AllowRebalance()
			r := await(f.Broker, "g", "ended with 2 members").Rebalances[0]
			if r.InProgress || r.WaitedFor == nil || r.Causes[0].Member.ClientID != "new" {
				t.Errorf("got %+v", r)
			}
		})
	}
}

func TestShareGroup(t *testing.T) {
	f := startGroupExplainer(t, "group.share.heartbeat.interval.ms", "20", "group.share.min.heartbeat.interval.ms", "20",
		"share.coordinator.state.topic.num.partitions", "1")
	c := f.Dial()
	c.CreateTopic("t", 1)
	member := f.consumer("worker", kgo.ShareGroup("g"))
	await(f.Broker, "g", "ended with 1 member")
	kafkatest.Do[*kmsg.CreatePartitionsResponse](c, 3, kafkatest.CreatePartitionsRequest("t", 3))
	waittest.For(t, func() bool {
		return strings.Contains(fmt.Sprint(await(f.Broker, "g")), `Topic "t" grew to 3 partitions`)
	})
	member.Close()
	await(f.Broker, "g", "The group is idle", `Client "worker" at 127.0.0.1 left. That left the group empty.`)
}

func TestTransactionsAndTrouble(t *testing.T) {
	began := time.Now()
	f := startGroupExplainer(t, "transaction.state.log.num.partitions", "1")
	c := f.Dial()
	c.FindCoordinator("g")
	f.AwaitCoordinators()
	for _, name := range []string{"stuck", "idle", "aborted", "committed", "held"} {
		c.CreateTopic(name, 1)
		kafkatest.WantCode(t, name, kafkatest.Retry(t, func() int16 { return c.CommitOffset(name, name, 0) }), nil)
	}
	produceTo(c, "stuck", 0)
	for _, name := range []string{"aborted", "committed", "held"} {
		c.FindTxnCoordinator("tx-" + name)
		producer := c.InitTxn("tx-"+name, true)
		kafkatest.WantCode(t, name, producer.Write(12, name, 0, "v"), nil)
		if name != "held" {
			kafkatest.WantCode(t, name, producer.End(name == "committed"), nil)
			waittest.For(t, func() bool { return f.LastStable(name, 0) == 2 })
		}
	}
	if since := await(f.Broker, "idle").KnownSince; since.Before(began.Truncate(time.Millisecond)) {
		t.Errorf("a broker that started at %v knows the group since %v", began, since)
	}
	awaitArrivals(f.Broker, "stuck", "committed", "aborted")
	f.ahead.Store(int64(30 * time.Second))
	await(f.Broker, "held", `held back: it has read held-0 up to transaction "tx-held"`)

	f.ahead.Store(int64(time.Hour))
	await(f.Broker, "stuck", "reading for the group: it has stopped committing")
	kafkatest.WantCode(t, "the same offset", c.CommitOffset("stuck", "stuck", 0), nil)
	await(f.Broker, "stuck", "may be a bookmark")
	commitAsReader(c, "stuck", "stuck", 0)
	await(f.Broker, "stuck", "not advancing: its offset in stuck-0 has stayed at 0 for 1 h", "0 records a second have arrived")
	await(f.Broker, "aborted", "idle: it has nothing to read")
	troubled, _, err := groupexplain.Troubled(t.Context(), callerOn(f.Broker, "admin"))
	if err != nil || len(troubled) != 2 || troubled[0].Group != "stuck" || troubled[1].Problem != groupexplain.Inactive {
		t.Errorf("got %+v, %v", troubled, err)
	}

	waittest.For(t, func() bool { // on a busy machine, the list may run out of time
		list, err := groupview.List(t.Context(), callerOn(f.Broker, "admin"), groupview.Query{})
		verdicts := ""
		for _, g := range list.Items {
			verdicts += g.ID + "=" + g.Verdict + " "
		}
		return err == nil && verdicts == "aborted=idle committed=gone held=held_back idle=idle stuck=stuck "
	})

	resp := kafkatest.Do[*protocol.QuestionResponse](c, 0, &protocol.QuestionRequest{
		Name: string(protocol.ExplainGroup), Body: []byte(`{"name":"stuck"}`),
	})
	var e groupexplain.Explanation
	if err := json.Unmarshal(resp.Body, &e); err != nil || e.Verdict != groupexplain.Stuck {
		t.Errorf("a command gets %s, %v", resp.Body, err)
	}
}

func TestGroupExplanationRights(t *testing.T) {
	f := startGroupExplainer(t, append(brokertest.WithUsers("admin"),
		"authorizer.class.name", config.StandardAuthorizer, "super.users", "User:admin")...)
	c := f.DialAs("admin")
	c.CreateTopic("secret", 1)
	produceTo(c, "secret", 0)
	c.FindCoordinator("g")
	f.AwaitCoordinators()
	kafkatest.WantCode(t, "commit", c.CommitOffset("g", "secret", 0), nil)
	leave := kafkatest.LeaveRequest("g", c.Member("g").MemberID)
	leave.Members[0].Reason = new("done with secret-0")
	kafkatest.Do[*kmsg.LeaveGroupResponse](c, 5, leave)
	allow := kmsg.NewPtrCreateACLsRequest()
	allow.Creations = []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceTypeGroup, ResourceName: "g",
		ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Principal: "User:alice", Host: "*",
		Operation: kmsg.ACLOperationDescribe, PermissionType: kmsg.ACLPermissionTypeAllow,
	}}
	kafkatest.WantCode(t, "ACL", kafkatest.Do[*kmsg.CreateACLsResponse](c, 3, allow).Results[0].ErrorCode, nil)
	awaitArrivals(f.Broker, "g")
	f.ahead.Store(int64(time.Hour))

	await(f.Broker, "g", `left, with the reason "done with secret-0"`, "Its lag is 1 record")
	e, err := groupexplain.Explain(t.Context(), callerOn(f.Broker, "alice"), "g")
	if text := fmt.Sprint(e); err != nil || strings.Contains(text, "secret") || e.Consumers[0].Lag != nil {
		t.Errorf("alice gets %s, %v", text, err)
	}
	for _, id := range []string{"g", "missing"} {
		_, err := groupexplain.Explain(t.Context(), callerOn(f.Broker, "bob"), id)
		if kafkaerr.Of(err) != kerr.GroupAuthorizationFailed {
			t.Errorf("bob gets %v for group %s", err, id)
		}
	}
	for user, want := range map[string]int{"admin": 1, "alice": 0, "bob": 0} {
		troubled, _, err := groupexplain.Troubled(t.Context(), callerOn(f.Broker, user))
		if err != nil || len(troubled) != want {
			t.Errorf("%s gets %+v, %v", user, troubled, err)
		}
	}
}

func TestGroupExplanationInCluster(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		const id = "g\xff"
		cluster := brokertest.NewCluster(t, 2, kafkatest.QuickGroups("offsets.topic.replication.factor", "1")...).OnZooKeeper().StartAll()
		var node int32
		waittest.For(t, func() bool {
			found, _, code := cluster.Brokers[0].Dial().Coordinator(4, 0, id)
			node = found
			return code == 0
		})
		coordinator, other := cluster.Brokers[node], cluster.Brokers[1-node]
		cluster.CreateTopic("t", []int32{1 - node})
		cluster.WaitForISR("t", 0, 1-node)
		produceTo(other.Dial(), "t", 0)
		c := coordinator.Dial()
		waittest.For(t, func() bool { return c.CommitOffset(id, "t", 0) == 0 })
		e := await(other, id, "has not moved yet", "Its lag is 1 record")
		if e.Coordinator != node {
			t.Errorf("got %+v", e)
		}
		_, err := groupexplain.Explain(t.Context(), callerOn(other, "admin"), "missing")
		if !errors.Is(err, kerr.GroupIDNotFound) {
			t.Errorf("a missing group gives %v", err)
		}

		other.Kill()
		e = await(coordinator, id, "not known yet: the lag in t-0 cannot be measured")
		named := len(e.Silent) == 1 && e.Silent[0].Broker == 1-node
		offline := coordinator.Partition("t", 0).Leadership().Leader == replica.NoLeader // the controller may be quicker
		if e.Consumers[0].Lag != nil || !named && !offline {
			t.Errorf("got %+v", e)
		}
	})
}

func TestSearchForTroubleAmongManyGroups(t *testing.T) {
	n := groupexplain.MaxTroubled + *extraGroups
	f := startGroupExplainer(t)
	c := f.Dial()
	c.CreateTopic("t", 1)
	produceTo(c, "t", 0)
	c.FindCoordinator("g")
	f.AwaitCoordinators()
	for _, ahead := range []time.Duration{0, time.Hour} {
		f.ahead.Store(int64(ahead))
		for i := range n {
			commitAsReader(c, fmt.Sprint("g", i), "t", 0)
		}
		awaitArrivals(f.Broker, "g0")
	}
	waittest.For(t, func() bool { // on a busy machine, the search may run out of time
		began := time.Now()
		troubled, _, err := groupexplain.Troubled(t.Context(), callerOn(f.Broker, "admin"))
		t.Logf("searching %d groups took %v", n, time.Since(began))
		return err == nil && len(troubled) == groupexplain.MaxTroubled
	})
}
