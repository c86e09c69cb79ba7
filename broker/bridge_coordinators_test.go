package broker

import (
	"net"
	"strconv"
	"testing"

	"gregor/broker/internal/cluster"
	"gregor/broker/internal/kafkatest"
	"gregor/broker/meta"
	"gregor/broker/twophase"
	"gregor/log/batch"
)

// neighbour is another live broker.
const neighbour = 7

// seeNeighbour puts the other broker into the view, with a listener.
func (b *testBroker) seeNeighbour() {
	v := *b.cluster.Snapshot()
	v.Brokers = append(v.Brokers[:1:1], cluster.Broker{ID: neighbour, Node: meta.BrokerNode{Endpoints: []meta.Endpoint{{Listener: "PLAINTEXT", Host: "there", Port: 99}}}})
	b.cluster.Set(&v)
}

// node is what the broker registers where others look for it.
func (b *testBroker) node() meta.BrokerNode {
	b.t.Helper()
	host, port, err := net.SplitHostPort(b.Addr())
	if err != nil {
		b.t.Fatal(err)
	}
	n, err := strconv.ParseInt(port, 10, 32)
	if err != nil {
		b.t.Fatal(err)
	}
	return meta.BrokerNode{Endpoints: []meta.Endpoint{{Listener: "PLAINTEXT", Protocol: "PLAINTEXT", Host: host, Port: int32(n)}}}
}

// groupBroker is a broker with the coordinator's topic.
func groupBroker(t *testing.T, dir string, settings ...string) (*testBroker, *kafkatest.Client) {
	t.Helper()
	b := startBroker(t, dir, kafkatest.QuickGroups(settings...)...)
	c := b.dial()
	c.FindCoordinator("g")
	return b, c
}

func txnBroker(t *testing.T, dir string, settings ...string) (*testBroker, *kafkatest.Client) {
	t.Helper()
	b := startBroker(t, dir, kafkatest.QuickGroups(append([]string{"transaction.state.log.num.partitions", "4"}, settings...)...)...)
	c := b.dial()
	c.FindTxnCoordinator("t")
	return b, c
}

const twoPhaseKey = "transaction.two.phase.commit.enable"

// initTwoPhase is InitProducerId 6 of a new client.
func initTwoPhase(id string, keep bool) *twophase.Request {
	r := new(twophase.Request)
	r.Default()
	r.TransactionalID, r.Enable2PC, r.KeepPreparedTxn = &id, true, keep
	return r
}

// inTransaction appends one record of a transaction, past the checks of Produce, and returns its offset.
func (b *testBroker) inTransaction(topic string, id int64, sequence int32, value string) int64 {
	b.t.Helper()
	var w batch.Builder
	w.Reset(batch.Options{LeaderEpoch: -1, Producer: &batch.Producer{ID: id, Sequence: sequence}, Transactional: true})
	w.Append(kafkatest.NowMillis(), nil, []byte(value))
	raw, err := w.Finish(nil)
	if err != nil {
		b.t.Fatal(err)
	}
	h, err := batch.ReadHeader(raw)
	if err != nil {
		b.t.Fatal(err)
	}
	p := b.catalog.ByName(topic).Partition(0)
	appended, err := p.Log.Append(raw, h, p.LeaderEpoch())
	if err != nil {
		b.t.Fatal(err)
	}
	if err := p.Log.Flush(); err != nil {
		b.t.Fatal(err)
	}
	return appended.BaseOffset
}
