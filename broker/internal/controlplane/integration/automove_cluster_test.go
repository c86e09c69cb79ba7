package integration_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/protocol"
	"gregor/internal/testkit/waittest"
)

func ask(client *kafkatest.Client, name, body string) *protocol.QuestionResponse {
	client.T.Helper()
	return kafkatest.Do[*protocol.QuestionResponse](client, 0, &protocol.QuestionRequest{Name: name, Body: []byte(body)})
}

func TestAGoneNodeIsReplacedAcrossAChangeOfController(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		q := brokertest.StartCluster(t, 5, webtest.Settings("replica.fetch.max.bytes", "1", "gregor.metrics.listener", "127.0.0.1:0")...)
		c, first := testCluster{q}, q.Controller()
		others := slices.DeleteFunc([]int32{0, 1, 2, 3, 4}, func(id int32) bool { return id == first.NodeID() })
		leader, gone := others[0], others[1]
		c.CreateTopic("a", []int32{leader, first.NodeID(), gone}, "leader.replication.throttled.replicas", "*")
		client := q.Brokers[leader].Dial()
		value := strings.Repeat("x", 500_000)
		for range 3 {
			c.produce(value)
		}
		if status := string(ask(client, "moves.status", "{}").Body); !strings.Contains(status, `"replace_after_ms":1800000`) {
			t.Fatalf("a new cluster has %s", status)
		}
		// The move cannot finish before this throttle of an operator is lifted.
		const rate = "leader.replication.throttled.rate"
		client.MustAlter(kmsg.ConfigResourceTypeBroker, fmt.Sprint(leader), kafkatest.Set(rate, "1000"))
		client.MustAlter(kmsg.ConfigResourceTypeBroker, "", kafkatest.Set("gregor.auto.replace.after.ms", "1000"))
		q.Brokers[gone].Stop()
		waittest.For(t, func() bool { return strings.Contains(first.Scrape(), "gregor_automatic_moves_in_progress 1") })
		waittest.For(t, func() bool { return len(q.Brokers[leader].Partition("a", 0).Leadership().Replicas) == 4 })
		waittest.Until(t, func() error { return waittest.Equal(len(q.Brokers[leader].Topic("a").Overrides()), 2) })
		webtest.For(first).Get("/brokers").Want(200, "Automatic moves", "is gone")
		webtest.For(first).Get("/api/v1/moves").Want(200, `"total":1`, `"automatic":{`, `"kind":"replace"`)
		webtest.For(first).Get("/moves").Want(200, "Automatically: ", "is gone")
		webtest.For(first).Get("/moves/cancel").Want(200, "Automatic moves start again")

		// Maintenance keeps the restart of this node from counting as a second loss.
		order := fmt.Sprintf(`{"begin_maintenance":[%d]}`, first.NodeID())
		kafkatest.WantCode(t, "maintenance", ask(client, "moves.order", order).ErrorCode, nil)
		first.Stop()
		q.Start(first.NodeID())
		client.MustAlter(kmsg.ConfigResourceTypeBroker, fmt.Sprint(leader), kafkatest.Delete(rate))
		var replicas []int32
		waittest.For(t, func() bool {
			replicas = q.Brokers[leader].Partition("a", 0).Leadership().Replicas
			return !slices.Contains(replicas, gone) && len(q.Brokers[leader].Topic("a").Overrides()) == 1 &&
				!strings.Contains(client.Configs(kmsg.ConfigResourceTypeBroker, ""), "throttled")
		})
		if end := q.Brokers[replicas[2]].Partition("a", 0).Log.EndOffset(); len(replicas) != 3 || end != 3 {
			t.Errorf("replicas %v, of which the new one ends at %d", replicas, end)
		}
	})
}

func TestAutomaticMovesNeedRightsOnTheCluster(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 1, append(brokertest.WithUsers("admin", "alice"),
			"authorizer.class.name", "kafka.security.authorizer.AclAuthorizer", "super.users", "User:admin")...).OnZooKeeper().StartAll()
		alice := c.Brokers[0].DialAs("alice")
		for _, name := range []string{"moves.status", "moves.order", "moves.controller.status", "moves.controller.order"} {
			kafkatest.WantCode(t, name, ask(alice, name, `{"paused":true}`).ErrorCode, kerr.ClusterAuthorizationFailed)
		}
	})
}

func TestAGoneBrokerIsReplacedOnZooKeeperIfTheKeyIsSet(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startOnZooKeeper(t, 3, []int32{0, 1}, "gregor.auto.replace.after.ms", "1000")
		c.Brokers[1].Stop()
		waittest.Until(t, func() error { return waittest.Equal(c.assignment(), "[0 2] [] []") })
		c.Brokers[0].Stop()
		c.waitForLeader(2, "first")
	})
}
