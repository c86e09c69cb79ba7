package integration_test

import (
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync"
	"testing"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/operate/inspect/txnview"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/testkit/waittest"
)

func setBrokers(b *brokertest.Broker, brokers []cluster.Broker) {
	b.Cluster().Update(func(s *cluster.Snapshot) { s.Brokers = brokers })
}

// hangUp returns the port of a server that closes every connection.
func hangUp(t testing.TB) int32 {
	l := kafkatest.Listen(t)
	var accepting sync.WaitGroup
	accepting.Go(func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			c.Close()
		}
	})
	t.Cleanup(func() { l.Close(); accepting.Wait() })
	return int32(l.Addr().(*net.TCPAddr).Port)
}

func TestLeaderAndCoordinatorOnDifferentBrokers(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		brokers := brokertest.NewCluster(t, 2, webtest.Settings(settings(
			"transaction.state.log.replication.factor", "1", "transaction.state.log.min.isr", "1",
		)...)...).OnZooKeeper().StartAll()
		brokers.CreateTopic("orders", []int32{0})
		leader, coordinator := brokers.Brokers[0], brokers.Brokers[1]
		c := coordinator.Dial()
		var id string
		tried := 0
		waittest.For(t, func() bool {
			id, tried = fmt.Sprint("payments-", tried), tried+1
			node, _, code := c.Coordinator(4, 1, id)
			return code == 0 && node == 1 && coordinator.Topic("orders") != nil
		})
		waittest.For(t, func() bool { // a later message of the controller would undo setBrokers
			topic := leader.Topic("__transaction_state")
			return topic != nil && len(topic.Announced()) == 2
		})
		p := c.InitTxn(id, false)
		kafkatest.WantCode(t, "adding the partition", p.AddPartitions("orders", 0), nil)
		p.Client = leader.Dial()
		writeOnly(p, "orders", 0, "a")

		got := only(webtest.For(coordinator))
		if got.ID != id || got.Coordinator != 1 || got.Partitions[0].Leader != 0 {
			t.Errorf("on the coordinator: %+v", got)
		}
		console := webtest.For(leader)

		// Without its coordinator, the transaction must not be taken for a hanging one.
		// This comes before the leader's first question, which would open a connection to the true address.
		reachable := leader.Cluster().Snapshot().Brokers
		unreachable := slices.Clone(reachable)
		unreachable[1].Node.Endpoints = slices.Clone(unreachable[1].Node.Endpoints)
		unreachable[1].Node.Endpoints[0].Port = hangUp(t)
		setBrokers(leader, unreachable)
		var listed txnview.Listed
		console.Get("/api/v1/transactions").Want(http.StatusOK).JSON(&listed)
		if len(listed.Silent) != 1 || listed.Silent[0].Broker != 1 || listed.Total != 1 ||
			listed.Items[0].Status != txnview.Unknown || listed.Items[0].Command != "" {
			t.Errorf("got %+v", listed)
		}
		console.Get("/api/v1/transactions/"+id+"/explain").Want(http.StatusServiceUnavailable, "broker 1 did not answer")
		console.Get("/transactions").Want(http.StatusOK, "did not answer")

		// The connections of the same cluster.
		console.Get("/api/v1/clients").Want(http.StatusOK, `"silent_brokers":[{"broker":1`, p.Conn.LocalAddr().String())
		webtest.For(coordinator).Get("/clients/connections").Want(http.StatusOK, p.Conn.LocalAddr().String(), c.Conn.LocalAddr().String())

		setBrokers(leader, reachable)
		waittest.For(t, func() bool { return len(list(console, "").Silent) == 0 })
		if same := only(console); same.ID != id || same.Address != got.Address || !same.Since.Equal(got.Since) {
			t.Errorf("on the leader: %+v, want %+v", same, got)
		}
	})
}
