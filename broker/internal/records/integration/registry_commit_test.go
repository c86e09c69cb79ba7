package integration_test

import (
	"context"
	"encoding/json"
	"net/netip"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/registry"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/internal/protocol/registryapi"
	"gregor/internal/testkit/waittest"
	"gregor/log/vfs/faultfs"
)

func callerOf(b *brokertest.Broker) relay.Caller {
	return brokertest.Part[*relay.Registry](b).NewCaller(api.Anonymous(), netip.MustParseAddrPort("127.0.0.1:1"))
}

func TestAnAbandonedChangeIsHiddenUntilCommittedAndThenCounts(t *testing.T) {
	b, faults := brokertest.StartFaulty(t, t.TempDir(), on()...)
	c := clientOf(b)
	play(c, "POST /subjects/s/versions {$A} -> 200")
	gate := make(chan struct{})
	open := sync.OnceFunc(func() { close(gate) })
	defer open()
	faults.Add(faultfs.Rule{Match: brokertest.SyncsRecords, Block: gate})
	ctx, abandon := context.WithCancel(t.Context())
	defer abandon()
	var resp registryapi.Response
	var sending sync.WaitGroup
	sending.Go(func() {
		in := registryapi.Request{Method: "POST", Path: "/subjects/i/versions", Body: []byte(`{"schema":"\"int\""}`)}
		resp, _ = registry.Transport(callerOf(b))(ctx, in)
	})
	waittest.For(t, func() bool { return b.Partition("_schemas", 0).Log.EndOffset() == 2 })
	play(c, "GET /schemas/ids/2 -> 40403\nPOST /subjects/s/versions {$A} -> 200")
	abandon()
	sending.Wait()
	wantText(t, string(resp.Body), "may still be stored")
	open()
	play(c, `POST /subjects/s/versions {$AB} -> 200 "id":3
		POST /subjects/i/versions {"schema":"\"int\""} -> 200 "version":1,"id":2`)
}

// A topic that comes from Kafka may have settings under which a committed record, and so an id, can be lost.
func TestNoIDIsGivenOutWithoutASync(t *testing.T) {
	c := start(t)
	k := c.Broker.Dial()
	k.CreateTopic("_schemas", 1, "cleanup.policy", "compact")
	c.Broker.SetTopicConfig("_schemas", "flush.messages", "1000")
	play(c, "POST /subjects/s/versions {$A} -> 42205 flush.messages=1")
	setTopic(k, "_schemas", "flush.messages", "1")
	play(c, "POST /subjects/s/versions {$A} -> 200")
}

func TestADeposedLeaderDeniesNoSchema(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := brokertest.StartCluster(t, 3, on()...)
		q.CreateTopic("_schemas", []int32{0}, "cleanup.policy", "compact")
		b := q.Leader("_schemas", 0)
		play(clientOf(b), "GET /schemas/ids/1 -> 40403")
		state := q.State("_schemas", 0)
		state.LeaderEpoch++ // an election of which the leader is not told
		b.Change(meta.SetOp(meta.PartitionStatePath("_schemas", 0), state.Encode(), meta.AnyVersion))
		const question = relay.Question[registryapi.Request, json.RawMessage]("registry.leader.request")
		answer, err := relay.Ask(t.Context(), callerOf(q.Brokers[1]), 0, question, registryapi.Request{Method: "GET", Path: "/schemas/ids/1"})
		brokertest.Must(t, err)
		wantText(t, string(answer), "is changing")
	})
}

func TestAForwardedRequestFollowsANewLeader(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := brokertest.StartCluster(t, 3, on()...)
		q.CreateTopic("_schemas", []int32{0, 1}, "cleanup.policy", "compact", "min.insync.replicas", "1")
		old, c := q.WaitForISR("_schemas", 0, 0, 1), clientOf(q.Brokers[2])
		arrived, thaw := make(chan struct{}), make(chan struct{})
		defer close(thaw)
		arrive := sync.OnceFunc(func() { close(arrived) })
		hang := func(context.Context, api.Request, registryapi.Request) (any, error) {
			arrive()
			<-thaw
			return nil, nil
		}
		relay.AnswerWaiting(brokertest.Part[*relay.Registry](old), "registry.leader.request", hang)
		done := make(chan bool, 1)
		go func() {
			_, ok := tryToRegister(t, c.HTTP, c.Broker.RegistryAddr(), "s", `"int"`)
			done <- ok
		}()
		<-arrived
		move := kmsg.NewPtrAlterPartitionAssignmentsRequest()
		move.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{
			Topic: "_schemas", Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: []int32{1 - old.NodeID()}}},
		}}
		moved := kafkatest.Do[*kmsg.AlterPartitionAssignmentsResponse](q.Controller().Dial(), 0, move)
		wantCode(t, moved.Topics[0].Partitions[0].ErrorCode, nil)
		if !<-done {
			t.Error("the registration has waited for the former leader")
		}
	})
}
