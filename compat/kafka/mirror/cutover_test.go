package mirror

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/compat/internal/long"
	"gregor/compat/internal/poll"
)

const ordersTopic, stateTopic, partitions = "orders", "state", 3

// load writes transactions with franz-go to both topics, and single records with sarama.
type load struct {
	rounds atomic.Int64
	stop   func()
	// These may be read after stop.
	acknowledged []string
	state        []string // the last value of each key
}

func startLoad(t *testing.T, c *side, name string) *load {
	transactional := c.client(kgo.TransactionalID("load"))
	plain, err := sarama.NewSyncProducer(c.addrs, saramaConfig())
	must(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	l := new(load)
	var running sync.WaitGroup
	running.Go(func() {
		defer plain.Close()
		for ; ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
			if err := l.round(t.Context(), transactional, plain, name); err != nil {
				t.Errorf("the load on the %s cluster: %v", name, err)
				return
			}
		}
	})
	l.stop = func() { cancel(); running.Wait() }
	t.Cleanup(l.stop)
	return l
}

func (l *load) round(ctx context.Context, transactional *kgo.Client, plain sarama.SyncProducer, name string) error {
	n := l.rounds.Add(1)
	prefix, commits := fmt.Sprint(name, n), n%4 != 0
	orders, state := numbered(ordersTopic, prefix, 90, partitions), numbered(stateTopic, prefix, 5, 1)
	err := cmp.Or(transactional.BeginTransaction(), transactional.ProduceSync(ctx, slices.Concat(orders, state)...).FirstErr())
	_, _, plainErr := plain.SendMessage(&sarama.ProducerMessage{Topic: ordersTopic, Value: sarama.StringEncoder(prefix)})
	if l.acknowledged = append(l.acknowledged, prefix); commits {
		for _, r := range orders {
			l.acknowledged = append(l.acknowledged, string(r.Value))
		}
		l.state = l.acknowledged[len(l.acknowledged)-len(orders):][:len(state)] // both topics get the same values
	}
	return cmp.Or(err, plainErr, transactional.EndTransaction(ctx, kgo.TransactionEndTry(commits)))
}

func (l *load) advance(t *testing.T) {
	t.Helper()
	goal := l.rounds.Load() + 8
	poll.Until(t, patience, func() error { return expectf(l.rounds.Load() >= goal || t.Failed(), "the load stands still") })
}

func (l *load) expectState(t *testing.T, c *side) {
	t.Helper()
	values := valuesOf(c.read(stateTopic, 1, true))
	expectSame(t, "the compacted topic", values[max(len(values)-len(l.state), 0):], l.state)
}

// TestCutOver moves producers and groups from three Kafkas to three gregors. A node of each side fails on the way.
func TestCutOver(t *testing.T) {
	long.Only(t)
	clients := mainClients(t)
	source, kafkas := startKafkas(t)
	source.create(ordersTopic, partitions)
	source.create(stateTopic, 1, compactOften()...)
	local, gregors := startGregors(t, 3)
	before := startLoad(t, source, "old")
	var members []*member
	for _, c := range clients {
		members = append(members, c.join(source, ordersTopic))
	}
	before.advance(t)
	local.link(source)
	raiseEpochs(source, ordersTopic, 8)
	kafkas[2].Stop(t)
	before.advance(t)
	killAndRestart(t, gregors[0])
	before.advance(t)
	for _, m := range members {
		poll.Until(t, patience, func() error {
			return expectf(len(source.committed(m.name, ordersTopic)) == partitions, "%s has not committed", m.name)
		})
		m.stop()
	}
	before.advance(t) // leaves every group with a lag
	if out, err := local.command("mirror", "promote", "--quiet-period", "4s", "--wait", "5s").CombinedOutput(); err == nil {
		t.Fatalf("promoted while the source was being written:\n%s", out)
	}
	before.stop()
	local.promote()
	t.Log("\n" + local.run("mirror", "verify", "--source", source.file()))
	before.expectState(t, local)

	for i, c := range clients {
		if got, want := local.committed(c.name, ordersTopic), source.committed(c.name, ordersTopic); !maps.Equal(got, want) {
			t.Errorf("%s is at %v, want %v", c.name, got, want)
		}
		members[i] = c.join(local, ordersTopic)
	}
	after := startLoad(t, local, "new")
	after.advance(t)
	after.stop()
	after.expectState(t, local)
	stored, acknowledged := valuesOf(local.read(ordersTopic, partitions, true)), append(before.acknowledged, after.acknowledged...)
	expectSame(t, "acknowledged records", slices.Sorted(slices.Values(stored)), slices.Sorted(slices.Values(acknowledged)))
	for _, m := range members {
		commits := source.committed(m.name, ordersTopic)
		isDone := func(r record) bool { return r.offset < commits[r.partition] }
		m.await(t, slices.DeleteFunc(local.read(ordersTopic, partitions, m.committed), isDone))
	}
}

// raiseEpochs moves the leader of partition 0 until its epoch is higher than the copy's will be.
func raiseEpochs(c *side, topic string, epoch int32) {
	poll.Until(c.t, patience, func() error {
		topics, err := c.admin.ListTopics(c.t.Context(), topic)
		p := topics[topic].Partitions[0]
		if err != nil || p.LeaderEpoch >= epoch {
			return err
		}
		next := p.Leader%3 + 1
		reassign(c, topic, next, next%3+1, p.Leader)
		return fmt.Errorf("the epoch is %d: %v", p.LeaderEpoch, c.command("cluster", "elect").Run())
	})
}
