package integration_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
)

// devMode has sessions that outlast a test, so that only a closed connection can end them.
func devMode() []string {
	settings := []string{"gregor.dev.mode", "true"}
	for _, prefix := range []string{"group.consumer.", "group.share.", "group.streams."} {
		settings = append(settings, prefix+"session.timeout.ms", "1800000", prefix+"max.session.timeout.ms", "1800000")
	}
	return settings
}

func TestKilledClassicMemberIsReplaced(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, killed := startConsumers(t, devMode()...)
		join := kafkatest.JoinRequest("g", "")
		join.SessionTimeoutMillis, join.RebalanceTimeoutMillis = 1_800_000, 1_800_000
		killed.Join(3, join) // its only request has no member id
		killed.Conn.Close()
		if joined := b.Dial().Member("g"); len(joined.Members) != 1 {
			t.Errorf("the members are %v", joined.Members)
		}
	})
}

func TestKilledConsumerIsReplaced(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, killed := startConsumers(t, devMode()...)
		newConsumer(killed, "killed").await(4)
		killed.Conn.Close()
		newConsumer(b.Dial(), "next").await(4)
	})
}

func TestKilledStaticConsumerReleasesItsInstanceID(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, killed := startConsumers(t, devMode()...)
		join := func(c *kafkatest.Client, id string) {
			r := newConsumer(c, id).request()
			r.InstanceID = new("instance")
			waittest.For(t, func() bool { return kafkatest.Do[*kmsg.ConsumerGroupHeartbeatResponse](c, 1, r).ErrorCode == 0 })
		}
		join(killed, "killed")
		killed.Conn.Close()
		join(b.Dial(), "next")
	})
}

func TestKilledShareConsumerIsReplaced(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startShares(t, devMode()...)
		c.want(c.alter("t", 0, 0), "ok ok")
		c.join("killed", 2)
		c.write(1)
		c.want(c.fetch("killed", 0, true), "[0 0]")
		c.Conn.Close()
		c.Client = c.broker.Dial()
		waittest.Until(t, func() error { return waittest.Equal(len(c.describe().Members), 0) })
		c.join("next", 2)
		c.want(c.fetch("next", 0, true), "[0 0]")
	})
}

func TestKilledStreamsThreadLeaves(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, c := brokertest.StartGroups(t, t.TempDir(), quickStreams(devMode()...)...)
		c.CreateTopic("t", 4)
		killed := b.Dial()
		settleThreads(newThread(killed, "killed"))
		killed.Conn.Close()
		waittest.Until(t, func() error { return waittest.Equal(len(describeStreams(c).Members), 0) })
	})
}
