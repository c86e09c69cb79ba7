package brokertest

import (
	"fmt"
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

// ReplicatedTopic is the topic of a Replicated broker.
const ReplicatedTopic = "r"

// Replicated is broker 0 of a cluster in which the test plays the controller and brokers 1 and 2. Those are live and
// accept connections, but never respond, so leaders and the ISR change only when the test says so. Broker n is in the
// rack "rack<n>".
type Replicated struct {
	*Broker
}

// StartReplicated starts a broker that leads partition 0 of ReplicatedTopic under epoch 1, with all three replicas in
// sync.
func StartReplicated(t testing.TB, c broker.Config, settings ...string) *Replicated {
	t.Helper()
	others := []cluster.Broker{silentBroker(t, 1), silentBroker(t, 2)}
	settings = append([]string{
		"broker.rack", "rack0", "gregor.broker.heartbeat.timeout.ms", "0", "replica.lag.time.max.ms", "3600000",
	}, settings...)
	b := &Replicated{StartControlled(t, c, t.TempDir(), settings...)}
	b.Cluster().Update(func(s *cluster.Snapshot) { s.Controller, s.Brokers = 1, append(s.Brokers, others...) })
	b.Elect(0, 1, 0, 1, 2)
	return b
}

func silentBroker(t testing.TB, id int32) cluster.Broker {
	t.Helper()
	port := int32(kafkatest.Listen(t).Addr().(*net.TCPAddr).Port)
	endpoint := meta.Endpoint{Listener: "PLAINTEXT", Protocol: "PLAINTEXT", Host: "127.0.0.1", Port: port}
	node := meta.BrokerNode{Endpoints: []meta.Endpoint{endpoint}, Rack: fmt.Sprint("rack", id)}
	return cluster.Broker{ID: id, Node: node}
}

// Elect sets the leader, its epoch and the ISR of partition 0.
func (b *Replicated) Elect(leader, epoch int32, isr ...int32) {
	b.T.Helper()
	b.ElectAll(1, leader, epoch, isr...)
}

// ElectAll is Elect for the first n partitions, which it creates if necessary.
func (b *Replicated) ElectAll(n, leader, epoch int32, isr ...int32) {
	b.T.Helper()
	u := replica.Update{
		Name: ReplicatedTopic, ID: [16]byte{1}, Config: map[string]string{}, Lead: true, Complete: true,
		Partitions: map[int32]replica.PartitionUpdate{},
	}
	for i := range n {
		u.Partitions[i] = replica.PartitionUpdate{Partition: controller.Partition{
			Replicas: []int32{0, 1, 2}, Leader: leader, LeaderEpoch: epoch, ISR: isr,
		}}
	}
	b.Apply(u)
}

// Partition returns partition 0.
func (b *Replicated) Partition() *replica.Partition { return b.Topic(ReplicatedTopic).Partition(0) }

// Write appends a batch for each value with acks=1, and waits until this broker has synced them.
func (b *Replicated) Write(values ...string) {
	b.T.Helper()
	for _, v := range values {
		records := kafkatest.Batch(b.T, batch.None, kafkatest.NewRecord("k", v, kafkatest.NowMillis()))
		resp := b.Call(9, kafkatest.ProduceRequest(ReplicatedTopic, 0, 1, records)).Response().(*kmsg.ProduceResponse)
		kafkatest.WantCode(b.T, "writing "+v, resp.Topics[0].Partitions[0].ErrorCode, nil)
	}
	b.AwaitSync()
}

// AwaitSync waits until this broker has synced all of partition 0.
func (b *Replicated) AwaitSync() {
	b.T.Helper()
	l := b.Partition().Log
	waittest.Until(b.T, func() error { return waittest.Equal(l.DurableEnd(), l.EndOffset()) })
}

// FollowerFetch returns a request of a follower for partition 0 that does not wait. It suits every version.
func (b *Replicated) FollowerFetch(version int16, follower int32, offset int64) *kmsg.FetchRequest {
	r := kafkatest.FetchRequest(ReplicatedTopic, 0, offset, 0)
	if r.Version, r.ReplicaID = version, follower; version >= 15 {
		r.ReplicaState.ID = follower
	}
	r.Topics[0].TopicID = b.Topic(ReplicatedTopic).ID
	p := &r.Topics[0].Partitions[0]
	p.CurrentLeaderEpoch, p.LogStartOffset = b.Partition().LeaderEpoch(), 0
	return r
}

// Claim lets followers report that they have everything below offset. If they are all that the high watermark waits
// for, it gets there soon, but not necessarily before Claim returns.
func (b *Replicated) Claim(offset int64, followers ...int32) {
	b.T.Helper()
	for _, id := range followers {
		resp := b.Call(12, b.FollowerFetch(12, id, offset)).Response().(*kmsg.FetchResponse)
		kafkatest.WantCode(b.T, fmt.Sprint("fetch of follower ", id), resp.Topics[0].Partitions[0].ErrorCode, nil)
	}
}

// Commit lets both followers claim offset, and waits for the high watermark to reach it.
func (b *Replicated) Commit(offset int64) {
	b.T.Helper()
	b.Claim(offset, 1, 2)
	waittest.For(b.T, func() bool { return b.Partition().Log.HighWatermark() >= offset })
}
