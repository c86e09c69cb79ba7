package broker

import (
	"errors"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/kafkatest"
	"gregor/broker/internal/replica"
	"gregor/broker/meta"
)

// dialTo connects to an address.
func (b *testBroker) dialTo(addr string) *kafkatest.Client {
	b.t.Helper()
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(func() { conn.Close() })
	return &kafkatest.Client{T: b.t, Conn: conn, ID: "test"}
}

// TestListenersAtRunTime: a listener comes and goes while clients of the others do not notice, and the change survives a restart.
func TestListenersAtRunTime(t *testing.T) {
	dir := t.TempDir()
	b := startBroker(t, dir)
	c := b.dial()
	const first = "PLAINTEXT://127.0.0.1:0"
	if got := c.IncrementalAlter(kafkatest.BrokerResource, "0", false, kafkatest.Set("listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,INSIDE:PLAINTEXT"), kafkatest.Set("listeners", first+",INSIDE://127.0.0.1:0")); got != kafkatest.Altered {
		t.Fatal(got)
	}
	addrs := b.Addrs()
	if len(addrs) != 2 || addrs[0] != b.Addr() {
		t.Fatalf("listens on %v", addrs)
	}
	inside := b.dialTo(addrs[1])
	if got := inside.Brokers(); got != addrs[1] {
		t.Errorf("a client inside is told %s, want %s", got, addrs[1])
	}
	if got := c.Brokers(); got != addrs[0] {
		t.Errorf("a client of the first listener is told %s, want %s", got, addrs[0])
	}
	if got := inside.IncrementalAlter(kafkatest.BrokerResource, "0", false, kafkatest.Set("advertised.listeners", "INSIDE://inside.example:19092")); got != kafkatest.Altered {
		t.Error(got)
	}
	if got := inside.Brokers(); got != "inside.example:19092" || c.Brokers() != addrs[0] {
		t.Errorf("advertised is %s and %s", got, c.Brokers())
	}
	if got := c.IncrementalAlter(kafkatest.BrokerResource, "0", false, kafkatest.Delete("advertised.listeners"), kafkatest.Set("listeners", first)); got != kafkatest.Altered {
		t.Error(got)
	}
	if n, err := inside.Conn.Read(make([]byte, 1)); err == nil {
		t.Errorf("a connection of a listener that is gone gets %d bytes", n)
	}
	if got := b.Addrs(); len(got) != 1 || got[0] != addrs[0] || c.Brokers() != addrs[0] {
		t.Errorf("listens on %v", got)
	}
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	if got := c.IncrementalAlter(kafkatest.BrokerResource, "0", false, kafkatest.Set("listeners", first+",INSIDE://"+taken.Addr().String())); !strings.HasPrefix(got, "42 wire: listener INSIDE cannot bind") {
		t.Error(got)
	}
	if got := c.IncrementalAlter(kafkatest.BrokerResource, "0", false, kafkatest.Set("listeners", first+",INSIDE://127.0.0.1:0")); got != kafkatest.Altered {
		t.Error(got)
	}
	b.stopClean()
	if got := startBroker(t, dir).Addrs(); len(got) != 2 {
		t.Errorf("after a restart: listens on %v", got)
	}
}

// TestUnusableListenersGiveWay: listeners that were set at run time and are another's after a restart do not keep the broker from starting.
func TestUnusableListenersGiveWay(t *testing.T) {
	dir := t.TempDir()
	b := startBroker(t, dir)
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	addr := taken.Addr().String()
	taken.Close()
	if got := b.dial().IncrementalAlter(kafkatest.BrokerResource, "0", false, kafkatest.Set("listeners", "PLAINTEXT://"+addr)); got != kafkatest.Altered {
		t.Fatal(got)
	}
	if got := b.Addr(); got != addr {
		t.Errorf("listens on %s, want %s", got, addr)
	}
	b.stopClean()
	if taken, err = net.Listen("tcp", addr); err != nil {
		t.Skip("the port was taken by somebody else meanwhile: ", err)
	}
	defer taken.Close()
	again := startBroker(t, dir)
	if got := again.Addr(); got == addr || got == "" {
		t.Errorf("listens on %s", got)
	}
	if got := again.dial().Brokers(); got != again.Addr() {
		t.Errorf("a client is told %s, want %s", got, again.Addr())
	}
}

// TestConnectionLimitsAtRunTime: limits are in force for the next connection.
func TestConnectionLimitsAtRunTime(t *testing.T) {
	b := startBroker(t, t.TempDir())
	c := b.dial()
	if got := c.IncrementalAlter(kafkatest.BrokerResource, "", false, kafkatest.Set("max.connections.per.ip", "1"), kafkatest.Set("max.connection.creation.rate", "1000")); got != kafkatest.Altered {
		t.Fatal(got)
	}
	if n, err := b.dialTo(b.Addr()).Conn.Read(make([]byte, 1)); err == nil {
		t.Errorf("a second connection gets %d bytes", n)
	}
	if got := c.IncrementalAlter(kafkatest.BrokerResource, "", false, kafkatest.Set("max.connections.per.ip", "0"), kafkatest.Set("max.connections.per.ip.overrides", "127.0.0.1:2,localhost:2")); got != kafkatest.Altered {
		t.Fatal(got)
	}
	second := b.dialTo(b.Addr())
	if got := second.Brokers(); got != b.Addr() {
		t.Error(got)
	}
	if n, err := b.dialTo(b.Addr()).Conn.Read(make([]byte, 1)); err == nil {
		t.Errorf("a third connection gets %d bytes", n)
	}
}

// TestProducerExpiryAtRunTime: it reaches the logs that are there and those that are made later.
func TestProducerExpiryAtRunTime(t *testing.T) {
	b := startBroker(t, t.TempDir())
	c := b.dial()
	c.CreateTopic("a", 1)
	if got := c.IncrementalAlter(kafkatest.BrokerResource, "", false, kafkatest.Set("producer.id.expiration.ms", "5000"), kafkatest.Set("num.recovery.threads.per.data.dir", "50")); got != kafkatest.Altered {
		t.Fatal(got)
	}
	c.CreateTopic("b", 1)
	for _, topic := range []string{"a", "b"} {
		p := (b.catalog.ByName(topic).Partitions())[0]
		if got := p.ProducerExpiryMs(); got != 5000 {
			t.Errorf("%s: %d", topic, got)
		}
	}
	if got := b.recoverers(); got != 50 {
		t.Errorf("%d logs are closed at a time", got)
	}
}

// TestKeysWithoutEffect: Kafka's keys that do nothing here, and keys that nobody knows, are kept and shown, what may be a password without its value.
func TestKeysWithoutEffect(t *testing.T) {
	dir := t.TempDir()
	b := startBroker(t, dir)
	c := b.dial()
	if got := c.IncrementalAlter(kafkatest.BrokerResource, "0", false, kafkatest.Set("num.io.threads", "9"), kafkatest.Set("my.plugin.key", "secret"), kafkatest.Set("listener.name.plaintext.max.connections", "10")); got != kafkatest.Altered {
		t.Fatal(got)
	}
	if got := c.IncrementalAlter(kafkatest.BrokerResource, "", false, kafkatest.Set("my.plugin.key", "other"), kafkatest.Set("leader.replication.throttled.rate", "1000")); got != kafkatest.Altered {
		t.Fatal(got)
	}
	b.stopClean()
	c = startBroker(t, dir).dial()
	const want = "leader.replication.throttled.rate=1000 3 [leader.replication.throttled.rate=1000 3]\n" +
		"listener.name.plaintext.max.connections=10 2 [listener.name.plaintext.max.connections=10 2] [max.connections=2147483647 5]\n" +
		"my.plugin.key=<null> 2 [my.plugin.key=<null> 2] [my.plugin.key=<null> 3]\n" +
		"num.io.threads=9 2 [num.io.threads=9 2] [num.io.threads=8 5]"
	if got := shownConfigs(c, kafkatest.BrokerResource, "0", "num.io.threads", "my.plugin.key", "listener.name.plaintext.max.connections", "leader.replication.throttled.rate"); got != want {
		t.Errorf("got\n%s", got)
	}
	if got := shownConfigs(c, kafkatest.BrokerResource, ""); got != "leader.replication.throttled.rate=1000 3 [leader.replication.throttled.rate=1000 3]\nmy.plugin.key=<null> 3 [my.plugin.key=<null> 3]" {
		t.Errorf("got\n%s", got)
	}
}

// TestUnreachableLeader: a leader that has no listener of the name that the client came in on.
func TestUnreachableLeader(t *testing.T) {
	b := startBroker(t, t.TempDir())
	c := b.dial()
	c.AutoCreate("there")
	b.seeNeighbour()
	b.ledBy("there", 0, neighbour, 3)
	for _, tc := range []struct {
		listener string
		version  int16
		leader   int32
		want     *kerr.Error
	}{
		{"PLAINTEXT", 12, neighbour, nil},
		{"INSIDE", 5, replica.NoLeader, kerr.LeaderNotAvailable},
		{"INSIDE", 6, replica.NoLeader, kerr.ListenerNotFound},
		{"INSIDE", 13, replica.NoLeader, kerr.ListenerNotFound},
	} {
		v := *b.cluster.Snapshot()
		i, _ := v.Find(neighbour)
		v.Brokers = slices.Clone(v.Brokers)
		v.Brokers[i].Node.Endpoints = []meta.Endpoint{{Listener: tc.listener, Host: "there", Port: 99}}
		b.cluster.Set(&v)
		r := kmsg.NewPtrMetadataRequest()
		r.Topics = []kmsg.MetadataRequestTopic{{Topic: kmsg.StringPtr("there")}}
		p := kafkatest.Do[*kmsg.MetadataResponse](c, tc.version, r).Topics[0].Partitions[0]
		if p.Leader != tc.leader || kerr.TypedErrorForCode(p.ErrorCode) != tc.want {
			t.Errorf("listener %s, Metadata v%d: %+v", tc.listener, tc.version, p)
		}
		d := kmsg.NewPtrDescribeTopicPartitionsRequest()
		d.Topics = []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: "there"}}
		d.ResponsePartitionLimit = 10
		if p := kafkatest.Do[*kmsg.DescribeTopicPartitionsResponse](c, 0, d).Topics[0].Partitions[0]; p.LeaderID != tc.leader || p.ErrorCode != 0 {
			t.Errorf("listener %s, DescribeTopicPartitions: %+v", tc.listener, p)
		}
	}
}

// TestRefusedListenersEndNoConnection: a change that cannot be made leaves the connections alone, also those of a listener that was to move.
func TestRefusedListenersEndNoConnection(t *testing.T) {
	b := startBroker(t, t.TempDir(), "listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,INSIDE:PLAINTEXT")
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	c := b.dial()
	if got := c.IncrementalAlter(kafkatest.BrokerResource, "0", false, kafkatest.Set("listeners", "PLAINTEXT://localhost:0,INSIDE://"+taken.Addr().String())); got == kafkatest.Altered {
		t.Fatal(got)
	}
	c.Conn.SetReadDeadline(time.Now().Add(time.Second)) // connections of a listener that goes end after half of that
	if _, err := c.Conn.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("the connection ended: %v", err)
	}
}
