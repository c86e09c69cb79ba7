package integration_test

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/controlplane/controlapi"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
)

func TestNothingIsSentToAnotherBrokerAtANodesAddress(t *testing.T) {
	for name, sameCluster := range map[string]bool{"another cluster": false, "another node id": true} {
		brokertest.Subtest(t, name, func(t testing.TB) {
			logs := new(kafkatest.LogBuffer)
			config := broker.Config{Logger: slog.New(slog.NewTextHandler(logs, nil))}
			ours := brokertest.NewCluster(t, 3).OnZooKeeper()
			controller := ours.StartWith(0, config)
			var stranger *brokertest.Broker
			if sameCluster {
				stranger = ours.StartWith(2, config)
			} else {
				stranger = brokertest.NewCluster(t, 2).OnZooKeeper().StartWith(1, config)
			}
			controller.Change(meta.CreateOp(meta.BrokerPath(1), stranger.BrokerNode().Encode(), meta.Persistent))
			waittest.For(t, func() bool { return controller.Cluster().IsPeer(1) })
			controller.Change(brokertest.ToolTopic("a", `"0":[1,0]`))

			for _, sender := range []string{"cannot reach the broker", "cannot fetch from the leader"} {
				refusal := regexp.MustCompile(sender + ".* is not node 1 of cluster " + controller.ClusterID())
				waittest.For(t, func() bool { return refusal.MatchString(logs.String()) })
			}
			want := fmt.Sprintf("expected_cluster=%s expected_node=1 cluster=%s node=%d",
				controller.ClusterID(), stranger.ClusterID(), stranger.NodeID())
			if !strings.Contains(logs.String(), want) {
				t.Errorf("the log lacks %q:\n%s", want, logs)
			}
			if !sameCluster && (stranger.Topic("a") != nil || stranger.Cluster().IsPeer(0)) {
				t.Error("the broker has obeyed the controller of another cluster")
			}

			controller.Change(meta.DeleteOp(meta.BrokerPath(1), meta.AnyVersion))
			ours.StartWith(1, config)
			ours.WaitForISR("a", 0, 0, 1)
		})
	}
}

// Apache Kafka does not check which broker it has reached.
func TestControlRequestsForAnotherRegistrationAreNotAnswered(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 1).OnZooKeeper().StartAll()
		c.CreateTopic("a", []int32{0})
		b := c.Brokers[0]
		fence := brokertest.Part[*controlapi.Fence](b)
		own := fence.BrokerEpoch()
		stop := kafkatest.StopReplicaRequest(4, "a", 0, replica.EpochDeleting, true)
		stop.Version, stop.ControllerEpoch, stop.BrokerEpoch = 4, 99, own+1
		for _, r := range []kmsg.Request{
			stop,
			&kmsg.LeaderAndISRRequest{Version: 7, ControllerEpoch: 99, BrokerEpoch: own + 1},
			&kmsg.UpdateMetadataRequest{Version: 8, ControllerEpoch: 99, BrokerEpoch: own + 1},
		} {
			foreign := b.Dial()
			foreign.Send(r)
			if _, err := foreign.Conn.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
				t.Errorf("after a %T: got %v, want a closed connection", r, err)
			}
		}
		kafkatest.WantCode(t, "produce", produce(b.Dial(), "a", 0), nil)

		fence.SetBrokerEpoch(own - 1) // as just after a new registration
		controller := b.Dial().AsController()
		controller.BrokerEpoch = own
		kafkatest.WantCode(t, "its own registration", controller.StopReplica(4, "a", 0, replica.NoEpoch, false), nil)
	})
}
