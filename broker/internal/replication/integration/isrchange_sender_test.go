package integration_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/replication/isr"
	"gregor/broker/internal/replication/isrchange"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
	"gregor/log"
	"gregor/log/batch"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

const controllerID = 9

// leader is broker 0, which leads a-0 with the followers 1 and 2 under leader epoch 4. The test plays the followers and
// the controller.
type leader struct {
	*replica.Partition
	t        testing.TB
	tree     meta.Tree
	cluster  *cluster.Cache
	requests chan *kmsg.AlterPartitionRequest
	results  chan *kmsg.AlterPartitionResponseTopicPartition // nil loses the response
}

func (l *leader) Request(ctx context.Context, _ int32, r kmsg.Request) (kmsg.Response, error) {
	select {
	case l.requests <- r.(*kmsg.AlterPartitionRequest):
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	select {
	case result := <-l.results:
		if result == nil {
			return nil, errors.New("connection lost")
		}
		topic := kmsg.AlterPartitionResponseTopic{Topic: "a"}
		topic.Partitions = append(topic.Partitions, *result)
		return &kmsg.AlterPartitionResponse{Topics: []kmsg.AlterPartitionResponseTopic{topic}}, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (*leader) Close() error { return nil }

func startLeader(t testing.TB, id [16]byte, members ...int32) *leader {
	settings, _, err := config.NewServer(config.Layer{Values: map[string]string{"replica.lag.time.max.ms": "3600000"}})
	brokertest.Must(t, err)
	dirs, err := logdir.OpenSet(logdir.SetOptions{Dirs: []string{t.TempDir()}, Options: logdir.Options{FS: vfs.OS()}})
	brokertest.Must(t, err)
	t.Cleanup(func() { dirs.Close() })
	logger := slog.New(slog.NewTextHandler(t.Output(), nil))
	replicas := replica.NewManager(replica.NewCatalog(), func() *config.Server { return settings }, logger)
	brokertest.Must(t, replicas.Open(t.Context(), 0, dirs, nil, nil))

	l := &leader{t: t, tree: brokertest.NewZooKeeper(t), cluster: new(cluster.Cache)}
	l.requests, l.results = make(chan *kmsg.AlterPartitionRequest), make(chan *kmsg.AlterPartitionResponseTopicPartition)
	l.setLive(0, 1, 2, controllerID)
	node := meta.TopicNode{ID: id, Replicas: meta.Replicas{0: {0, 1, 2}}}
	brokertest.Must(t, meta.EnsureRoot(t.Context(), l.tree,
		meta.CreateOp(meta.TopicPath("a"), node.Encode(), meta.Persistent),
		meta.CreateOp(meta.TopicPath("a")+"/partitions", nil, meta.Persistent),
		meta.CreateOp(meta.PartitionPath("a", 0), nil, meta.Persistent),
		meta.CreateOp(meta.PartitionStatePath("a", 0), meta.PartitionState{LeaderEpoch: 4, ISR: members}.Encode(), meta.Persistent),
	))
	t.Cleanup(isrchange.Start(isrchange.Config{
		Jobs:     jobs.NewSupervisor(slog.New(slog.DiscardHandler)),
		Replicas: replicas, Cluster: l.cluster, Tree: l.tree, Peers: l, BrokerEpoch: func() int64 { return 70 }, Logger: logger,
	}).Stop)
	brokertest.Must(t, replicas.Create([]controller.Topic{{
		Name: "a", ID: id, Partitions: []controller.Partition{{LeaderEpoch: 4, Replicas: []int32{0, 1, 2}, ISR: members}},
	}}))
	l.Partition = replicas.Catalog().ByName("a").Partition(0)
	return l
}

func (l *leader) setLive(ids ...int32) {
	s := &cluster.Snapshot{Controller: controllerID}
	for _, id := range ids {
		s.Brokers = append(s.Brokers, cluster.Broker{ID: id})
	}
	l.cluster.Set(s)
}

func (l *leader) append() log.Appended {
	records := kafkatest.Batch(l.t, batch.None, kafkatest.NewRecord("", "v", 1))
	header, err := batch.ReadHeader(records)
	brokertest.Must(l.t, err)
	appended, err := l.Log.Append(records, header, log.AppendOptions{LeaderEpoch: 4})
	brokertest.Must(l.t, err, l.Log.Flush())
	return appended
}

func (l *leader) fetch(follower int32, offset int64) {
	claim := isr.Fetch{Replica: follower, BrokerEpoch: 50, LeaderEpoch: 4, Offset: offset}
	brokertest.Must(l.t, l.NoteFetch(claim, time.Now()))
}

// expect waits for a request and checks the ISR that it asks for, given as broker@epoch.
func (l *leader) expect(want string) {
	l.t.Helper()
	r := <-l.requests
	p, got := r.Topics[0].Partitions[0], ""
	for _, member := range p.NewEpochISR {
		got += fmt.Sprintf("%d@%d ", member.BrokerID, member.BrokerEpoch)
	}
	if got != want || r.BrokerEpoch != 70 || p.LeaderEpoch != 4 || len(p.NewISR) != len(p.NewEpochISR) {
		l.t.Fatalf("request asks for %q, want %q: %+v", got, want, r)
	}
}

func (l *leader) reject(err *kerr.Error) {
	l.results <- &kmsg.AlterPartitionResponseTopicPartition{ErrorCode: err.Code}
}

func (l *leader) store(state meta.PartitionState) {
	brokertest.Must(l.t, l.tree.Multi(l.t.Context(), meta.SetOp(meta.PartitionStatePath("a", 0), state.Encode(), meta.AnyVersion)))
}

func (l *leader) wantStored(version int32, members ...int32) {
	l.t.Helper()
	data, got, err := l.tree.Get(l.t.Context(), meta.PartitionStatePath("a", 0))
	state, decodeErr := meta.DecodePartitionState(data)
	notes, listErr := l.tree.Children(l.t.Context(), meta.ISRChangesPath)
	brokertest.Must(l.t, err, decodeErr, listErr)
	if got != version || !slices.Equal(state.ISR, members) || len(notes) != int(version) {
		l.t.Errorf("stored ISR %v at version %d with %d notifications, want %v at %d", state.ISR, got, len(notes), members, version)
	}
}

func (l *leader) waitForCommit(a log.Appended) {
	l.t.Helper()
	waittest.For(l.t, func() bool {
		committed, err := l.Committed(a)
		brokertest.Must(l.t, err)
		return committed
	})
}

func TestProposedMemberHoldsTheHighWatermark(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		l := startLeader(t, [16]byte{1}, 0)
		l.fetch(1, 0)
		l.expect("0@-1 1@50 ")
		a := l.append()
		if committed, _ := l.Committed(a); committed {
			t.Fatal("committed without the follower that the controller may have admitted")
		}
		l.results <- &kmsg.AlterPartitionResponseTopicPartition{LeaderEpoch: 4, PartitionEpoch: 1, ISR: []int32{0, 1}}
		l.fetch(1, 1)
		l.waitForCommit(a)
		waittest.Until(t, func() error { return waittest.Equal(len(l.Leadership().ISR), 2) })
	})
}

func TestRejectedMemberIsWithdrawn(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		l := startLeader(t, [16]byte{1}, 0)
		l.fetch(1, 0)
		l.expect("0@-1 1@50 ")
		a := l.append()
		l.reject(kerr.IneligibleReplica)
		l.waitForCommit(a)
		l.wantStored(0, 0)
	})
}

func TestLostRequestIsInvalidatedBeforeItIsWithdrawn(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		l := startLeader(t, [16]byte{1}, 0)
		l.fetch(1, 0)
		l.expect("0@-1 1@50 ")
		a := l.append()
		l.results <- nil
		l.expect("0@-1 1@50 ")
		l.reject(kerr.IneligibleReplica)
		l.waitForCommit(a)
		l.wantStored(1, 0)
	})
}

func TestOutdatedLeaderReadsTheState(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		l := startLeader(t, [16]byte{1}, 0, 2)
		l.store(meta.PartitionState{LeaderEpoch: 4, ISR: []int32{0}})
		l.fetch(1, 0)
		l.expect("0@-1 1@50 2@-1 ")
		a := l.append()
		l.reject(kerr.InvalidUpdateVersion)
		l.waitForCommit(a)
	})
}

func TestReplacedLeaderStops(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		l := startLeader(t, [16]byte{1}, 0, 2)
		a := l.append()
		l.store(meta.PartitionState{Leader: 2, LeaderEpoch: 5, ISR: []int32{2}})
		l.fetch(1, 1)
		l.expect("0@-1 1@50 2@-1 ")
		l.reject(kerr.FencedLeaderEpoch)
		waittest.For(t, func() bool { return !l.Leadership().IsLeader })
		if _, err := l.Committed(a); !errors.Is(err, kerr.NotLeaderForPartition) {
			t.Errorf("write of the replaced leader: %v", err)
		}
	})
}

func TestDeadFollowerIsRemovedWithoutAController(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		l := startLeader(t, [16]byte{1}, 0, 1, 2)
		a := l.append()
		l.fetch(1, 1)
		l.setLive(0, 1)
		l.waitForCommit(a)
		l.wantStored(1, 0, 1)
	})
}

func TestTopicWithoutIDNeedsNoRequest(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		l := startLeader(t, [16]byte{}, 0)
		l.fetch(2, 0)
		waittest.Until(t, func() error { return waittest.Equal(len(l.Leadership().ISR), 2) })
		l.wantStored(1, 0, 2)
	})
}
