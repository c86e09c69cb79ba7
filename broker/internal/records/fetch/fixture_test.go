package fetch

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/records/leaderhint"
	"gregor/broker/internal/replication/isr"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/server/listeners"
	"gregor/internal/config"
	"gregor/internal/limits/quota"
	"gregor/log"
	"gregor/log/batch"
	"gregor/log/logdir"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
	"gregor/wire"
)

const maxLag = time.Second

// leader is broker 0 with its disk in memory, for use on a fake clock. The test plays the controller, the clients and
// the followers 1 and 2.
type leader struct {
	*replica.Manager
	t       *testing.T
	fs      *faultfs.FS
	handler *Handler
	router  *api.Router
	health  isr.Health // of the followers
	denied  string     // the topic that nobody may read
	// visitsAll makes the broker read every partition for every request, and check all followers every time.
	visitsAll bool

	mu        sync.Mutex
	unsettled map[*replica.Partition]bool
}

func newLeader(t *testing.T) *leader {
	settings, _, err := config.NewServer(config.Layer{Values: map[string]string{
		"zookeeper.connect": "unused:2181", "replica.lag.time.max.ms": fmt.Sprint(maxLag.Milliseconds()),
	}})
	must(t, err)
	current := func() *config.Server { return settings }
	b := &leader{t: t, fs: faultfs.New(crashfs.New()), unsettled: map[*replica.Partition]bool{}}
	dirs, err := logdir.OpenSet(logdir.SetOptions{Options: logdir.Options{FS: b.fs}, Dirs: []string{"/a"}})
	must(t, err)
	t.Cleanup(func() { dirs.Abandon() })
	b.Manager = replica.NewManager(replica.NewCatalog(), current, slog.New(slog.DiscardHandler))
	b.Connect(replica.Peers{
		Health: func(int32) isr.Health { return b.health }, Propose: func(*replica.Partition) {}, Check: b.checkSoon,
	})
	b.Observe(replica.Observer{ReplicaChanged: b.checkSoon})
	must(t, b.Open(t.Context(), 0, dirs, nil, nil))

	quotas := quota.New(2, time.Second)
	b.handler = New(Config{
		Catalog: b.Catalog(), Quotas: quotas, Settings: current, Refetched: func(*log.Log, int64, int) {},
		Brokers: leaderhint.Brokers{Node: func(_ *wire.ConnInfo, id int32) (listeners.Node, bool) {
			return listeners.Node{ID: id}, true
		}},
	})
	b.router = api.NewRouter(quotas)
	b.router.SetAuthorizer(b)
	b.router.RecognizeBrokers(func(id int32) bool { return id == 1 || id == 2 })
	return b
}

func (b *leader) Permits(_ api.Request, _ kmsg.ACLOperation, on api.Resource) bool {
	return on != api.Topic(b.denied)
}

func (b *leader) Authorize(r api.Request, op kmsg.ACLOperation, on api.Resource) bool {
	return b.Permits(r, op, on)
}

func (*leader) PermitsSome(api.Request, kmsg.ACLOperation, kmsg.ACLResourceType) bool { return true }

func (b *leader) checkSoon(p *replica.Partition) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.unsettled[p] = true
}

// checkFollowers does what package isrchange does on a timer, and returns the number of partitions that it has checked.
func (b *leader) checkFollowers() int {
	b.mu.Lock()
	due := b.unsettled
	b.unsettled = map[*replica.Partition]bool{}
	b.mu.Unlock()
	for _, t := range b.Catalog().All() {
		for _, p := range t.Partitions() {
			if b.visitsAll || due[p] {
				p.CheckFollowers()
			}
		}
	}
	return len(due)
}

// elect gives the partitions from first to last a leader, with all replicas in sync, and creates what is missing.
func (b *leader) elect(topic string, first, last, leader, epoch int32, replicas ...int32) {
	u := replica.Update{
		Name: topic, ID: [16]byte{topic[0]}, Config: map[string]string{}, Lead: true,
		Partitions: map[int32]replica.PartitionUpdate{},
	}
	for n := first; n <= last; n++ {
		u.Partitions[n] = replica.PartitionUpdate{Partition: controller.Partition{
			Replicas: replicas, ISR: replicas, Leader: leader, LeaderEpoch: epoch, Version: 1000 * epoch,
		}}
	}
	_, err := b.Apply(context.Background(), []replica.Update{u})
	must(b.t, err)
}

func (b *leader) partition(topic string, n int32) *replica.Partition {
	if t := b.Catalog().ByName(topic); t != nil {
		return t.Partition(n)
	}
	return nil
}

// write appends a record as with acks=1, in a transaction if it has a producer. It returns when it is synced or the
// sync hangs.
func write(p *replica.Partition, producer *batch.Producer) error {
	var builder batch.Builder
	builder.Reset(batch.Options{LeaderEpoch: -1, Producer: producer, Transactional: producer != nil})
	builder.Append(time.Now().UnixMilli(), nil, []byte("v"))
	records, _ := builder.Finish(nil) // nothing is compressed
	header, _ := batch.ReadHeader(records)
	appended, err := p.Log.Append(records, header, log.AppendOptions{LeaderEpoch: p.LeaderEpoch()})
	if err == nil {
		p.Acknowledge(appended.LastOffset + 1)
	}
	synctest.Wait()
	return err
}

// client is one end of a fetch session. Like a connection, it polls a request only when that is woken or expires.
type client struct {
	broker  *leader
	request kmsg.FetchRequest // the next one
	fetch   *fetch            // the last one
	reply   wire.Reply
	woken   atomic.Bool
	conn    *wire.ConnInfo
}

func (b *leader) newClient(version int16, replicaID int32) *client {
	c := &client{broker: b, request: kmsg.NewFetchRequest(), conn: new(wire.ConnInfo)}
	r := &c.request
	r.Version, r.ReplicaID, r.ReplicaState.ID = version, replicaID, replicaID
	r.SessionEpoch, r.MinBytes, r.MaxBytes = 0, 1, 1<<20
	return c
}

// name puts a partition into the next request.
func (c *client) name(topic string, n int32, offset int64) *kmsg.FetchRequestTopicPartition {
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.FetchOffset, p.PartitionMaxBytes = n, offset, 1<<20
	t := kmsg.FetchRequestTopic{Partitions: []kmsg.FetchRequestTopicPartition{p}}
	t.Topic, t.TopicID = c.identify(topic)
	c.request.Topics = append(c.request.Topics, t)
	return &t.Partitions[0]
}

func (c *client) forget(topic string, n int32) {
	t := kmsg.FetchRequestForgottenTopic{Partitions: []int32{n}}
	t.Topic, t.TopicID = c.identify(topic)
	c.request.ForgottenTopics = append(c.request.ForgottenTopics, t)
}

func (c *client) identify(topic string) (string, [16]byte) {
	if c.request.Version >= topicIDVersion {
		return "", [16]byte{topic[0]}
	}
	return topic, [16]byte{}
}

func (c *client) send(wait time.Duration) *client {
	b, r := c.broker, c.request
	r.MaxWaitMillis = int32(wait.Milliseconds())
	c.request.Topics, c.request.ForgottenTopics = nil, nil
	parsed := &wire.Request{Version: r.Version, Body: &r, Conn: c.conn, Wake: func() { c.woken.Store(true) }}
	var err error
	c.fetch, err = b.handler.newFetch(&r, b.router.Identify(parsed))
	must(b.t, err)
	if b.visitsAll {
		c.fetch.idle = nil
	}
	c.reply = c.fetch.start(context.Background())
	return c
}

func (c *client) waits() bool { return c.reply.Pending != nil }

// receive returns the response, or nil if there is none yet or any more.
func (c *client) receive() *kmsg.FetchResponse {
	if c.waits() && (c.woken.Swap(false) || !time.Now().Before(c.reply.Pending.Deadline())) {
		if reply, ready := c.reply.Pending.Poll(time.Now()); ready {
			c.reply = reply
		}
	}
	if c.reply.Body == nil {
		return nil
	}
	var out wire.Payload
	c.reply.Body.Encode(&out, c.request.Version)
	flat, err := out.Flatten()
	must(c.broker.t, err)
	resp := &kmsg.FetchResponse{Version: c.request.Version}
	must(c.broker.t, resp.ReadFrom(flat))
	c.reply, c.request.SessionID = wire.Reply{}, resp.SessionID
	if c.request.SessionEpoch++; resp.SessionID == 0 {
		c.request.SessionEpoch = 0
	}
	return resp
}

// withRecords lists the partitions that have records in a response.
func withRecords(resp *kmsg.FetchResponse) (list []int32) {
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if len(p.RecordBatches) > 0 {
				list = append(list, p.Partition)
			}
		}
	}
	return list
}

func wantRecords(t *testing.T, resp *kmsg.FetchResponse, partitions ...int32) {
	t.Helper()
	if resp == nil || !slices.Equal(withRecords(resp), partitions) {
		t.Fatalf("want records of the partitions %v, got %+v", partitions, resp)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
