package integration_test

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

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
)

// A listener comes and goes without disturbing clients of the others, and the change survives a restart.
func TestListenersAtRunTime(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	b := brokertest.Start(t, dir)
	c := b.Dial()
	const first = "PLAINTEXT://127.0.0.1:0"
	c.MustAlter(kafkatest.BrokerResource, "0",
		kafkatest.Set("listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,INSIDE:PLAINTEXT"),
		kafkatest.Set("listeners", first+",INSIDE://127.0.0.1:0"))
	addrs := b.Addrs()
	if len(addrs) != 2 || addrs[0] != b.Addr() {
		t.Fatalf("listens on %v", addrs)
	}
	inside := kafkatest.Dial(t, addrs[1])
	if got := inside.Brokers(); got != addrs[1] {
		t.Errorf("a client inside is told %s, want %s", got, addrs[1])
	}
	if got := c.Brokers(); got != addrs[0] {
		t.Errorf("a client of the first listener is told %s, want %s", got, addrs[0])
	}
	inside.MustAlter(kafkatest.BrokerResource, "0",
		kafkatest.Set("advertised.listeners", "INSIDE://inside.example:19092"))
	if got := inside.Brokers(); got != "inside.example:19092" || c.Brokers() != addrs[0] {
		t.Errorf("advertised is %s and %s", got, c.Brokers())
	}
	c.MustAlter(kafkatest.BrokerResource, "0", kafkatest.Delete("advertised.listeners"),
		kafkatest.Set("listeners", first))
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
	got := c.IncrementalAlter(kafkatest.BrokerResource, "0", false,
		kafkatest.Set("listeners", first+",INSIDE://"+taken.Addr().String()))
	if !strings.HasPrefix(got, "42 wire: listener INSIDE cannot bind") {
		t.Error(got)
	}
	c.MustAlter(kafkatest.BrokerResource, "0", kafkatest.Set("listeners", first+",INSIDE://127.0.0.1:0"))
	b.Stop()
	if got := brokertest.Start(t, dir).Addrs(); len(got) != 2 {
		t.Errorf("after a restart: listens on %v", got)
	}
}

// A dynamic listener whose port another process has taken does not keep the broker from starting.
func TestUnusableListenersGiveWay(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.Start(t, dir)
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	addr := taken.Addr().String()
	taken.Close()
	b.Dial().MustAlter(kafkatest.BrokerResource, "0", kafkatest.Set("listeners", "PLAINTEXT://"+addr))
	if got := b.Addr(); got != addr {
		t.Errorf("listens on %s, want %s", got, addr)
	}
	b.Stop()
	if taken, err = net.Listen("tcp", addr); err != nil {
		t.Skip("the port was taken by somebody else meanwhile: ", err)
	}
	defer taken.Close()
	again := brokertest.Start(t, dir)
	if got := again.Addr(); got == addr || got == "" {
		t.Errorf("listens on %s", got)
	}
	if got := again.Dial().Brokers(); got != again.Addr() {
		t.Errorf("a client is told %s, want %s", got, again.Addr())
	}
}

// A rejected change closes no connection, not even on a listener that it would have moved.
func TestRefusedListenersEndNoConnection(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir(), "listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,INSIDE:PLAINTEXT")
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	c := b.Dial()
	got := c.IncrementalAlter(kafkatest.BrokerResource, "0", false,
		kafkatest.Set("listeners", "PLAINTEXT://localhost:0,INSIDE://"+taken.Addr().String()))
	if got == kafkatest.Altered {
		t.Fatal(got)
	}
	c.Conn.SetReadDeadline(time.Now().Add(time.Second)) // connections of a listener that goes end after half of that
	if _, err := c.Conn.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("the connection ended: %v", err)
	}
}

func TestBothLoopbackAddresses(t *testing.T) {
	t.Parallel()
	probe, err := net.Listen("tcp", "[::1]:0")
	if err != nil {
		t.Skip("this machine has no IPv6 loopback address: ", err)
	}
	probe.Close()
	for _, host := range []string{"127.0.0.1", "localhost"} {
		b := brokertest.Start(t, t.TempDir(), "listeners", "PLAINTEXT://"+host+":0")
		c := kafkatest.Dial(t, strings.Replace(b.Addr(), "127.0.0.1", "[::1]", 1))
		if got := c.Brokers(); got != b.Addr() {
			t.Errorf("%s: a client on ::1 is told %s, want %s", host, got, b.Addr())
		}
		b.MustReload("listeners", "B://127.0.0.1:0", "listener.security.protocol.map", "B:PLAINTEXT")
		c.Conn.SetDeadline(time.Now().Add(kafkatest.Timeout))
		if _, err := c.Conn.Read(make([]byte, 1)); err == nil || os.IsTimeout(err) {
			t.Errorf("%s: the connection on ::1 outlives its listener: %v", host, err)
		}
	}
}

// The leader lacks a listener of the name that the client came in on.
func TestUnreachableLeader(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	c := b.Dial()
	c.AutoCreate("there")
	b.Cluster().Update(func(s *cluster.Snapshot) { s.Brokers = append(s.Brokers, cluster.Broker{ID: neighbour}) })
	b.SetLeader("there", 0, neighbour, 3)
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
		v := *b.Cluster().Snapshot()
		i, _ := v.Find(neighbour)
		v.Brokers = slices.Clone(v.Brokers)
		v.Brokers[i].Node.Endpoints = []meta.Endpoint{{Listener: tc.listener, Host: "there", Port: 99}}
		b.Cluster().Set(&v)
		r := kmsg.NewPtrMetadataRequest()
		r.Topics = []kmsg.MetadataRequestTopic{{Topic: kmsg.StringPtr("there")}}
		p := kafkatest.Do[*kmsg.MetadataResponse](c, tc.version, r).Topics[0].Partitions[0]
		if p.Leader != tc.leader || kerr.TypedErrorForCode(p.ErrorCode) != tc.want {
			t.Errorf("listener %s, Metadata v%d: %+v", tc.listener, tc.version, p)
		}
		d := kmsg.NewPtrDescribeTopicPartitionsRequest()
		d.Topics = []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: "there"}}
		d.ResponsePartitionLimit = 10
		described := kafkatest.Do[*kmsg.DescribeTopicPartitionsResponse](c, 0, d).Topics[0].Partitions[0]
		if described.LeaderID != tc.leader || described.ErrorCode != 0 {
			t.Errorf("listener %s, DescribeTopicPartitions: %+v", tc.listener, described)
		}
	}
}
