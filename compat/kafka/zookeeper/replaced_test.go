package zookeeper

import (
	"context"
	"errors"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/compat/harness"
	"gregor/compat/internal/poll"
	"gregor/compat/peer"
)

// testReplaced: a broker stands still beyond its session, and another process is started in its place. When the first goes on it acknowledges nothing, until the
// other has ended.
func testReplaced(t *testing.T, zk string) {
	first := harness.Start(t, harness.Config{Set: onZooKeeper(zk, 7)})
	first.Create(t, 1, nil, "orders")
	signal := func(s syscall.Signal) {
		t.Helper()
		if err := syscall.Kill(first.PID(), s); err != nil {
			t.Fatal(err)
		}
	}
	leads := func(b *harness.Broker) func(context.Context) error {
		return func(ctx context.Context) error { return endAt(ctx, b) }
	}
	poll.For(t, "the first leads", leads(first))
	signal(syscall.SIGSTOP)
	second := harness.Start(t, harness.Config{Set: onZooKeeper(zk, 7)})
	poll.For(t, "the second leads", leads(second))
	signal(syscall.SIGCONT)
	poll.For(t, "the first knows", func(ctx context.Context) error {
		if err := endAt(ctx, first); !errors.Is(err, kerr.NotLeaderForPartition) {
			return errors.Join(errors.New("it is not refused"), err)
		}
		return nil
	})
	if err := endAt(t.Context(), second); err != nil {
		t.Errorf("the second does not lead any more: %v", err)
	}
	client := second.Client(t)
	if m, err := kadm.NewClient(client).BrokerMetadata(t.Context()); err != nil || m.Controller != 7 {
		t.Errorf("the controller is %d, %v", m.Controller, err)
	}
	second.Stop(t)
	poll.For(t, "the first leads again", leads(first))
}

// endAt asks a broker, and no other, for the end of a partition that it must lead for that.
func endAt(ctx context.Context, b *harness.Broker) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()))
	if err != nil {
		return err
	}
	defer client.Close()
	r := kmsg.NewPtrListOffsetsRequest()
	r.ReplicaID = -1
	p := kmsg.NewListOffsetsRequestTopicPartition()
	p.Timestamp = -1
	r.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: "orders", Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}}}
	resp, err := client.SeedBrokers()[0].Request(ctx, r)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].ErrorCode)
}

// TestRestartWhileZooKeeperRestarts: a start after kill -9 waits for the broker's earlier session, which gets its whole time again from a ZooKeeper that restarts.
func TestRestartWhileZooKeeperRestarts(t *testing.T) {
	t.Parallel()
	keeper := peer.StartZooKeeper(t)
	settings := onZooKeeper(keeper.Addr+"/restarts", 7, "zookeeper.session.timeout.ms=18000")
	b := harness.Start(t, harness.Config{Set: settings})
	b.Kill(t)
	b.Relaunch(t)
	poll.True(t, "the start to find its earlier session", func() bool {
		return strings.Contains(b.Log(), "waiting for the end of an older session")
	})
	keeper.Kill(t)
	time.Sleep(12 * time.Second) // with a whole session, that is longer than the broker's first wait
	keeper.Up(t)
	b.AwaitReady(t)
	if !strings.Contains(b.Log(), "the older session has its whole timeout again") {
		t.Error("the broker has not had to wait once more")
	}
}
