package integration_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/coordinator/groupcoord/groupconfig"
	"gregor/broker/internal/server/features"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
)

// says reports whether err is a refusal with that text, or nil for an empty text.
func says(err error, text string) bool {
	if text == "" {
		return err == nil
	}
	return errors.Is(err, kerr.UnsupportedVersion) && strings.Contains(err.Error(), text)
}

func TestFeatureLevelsTurnGroupsOff(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.Start(t, t.TempDir())
		source, c := brokertest.Part[*groupconfig.Source](b), b.Dial()
		for _, step := range []struct {
			feature         string
			level           int16
			consumer, share string
			deadLetters     bool
		}{
			{features.ShareVersion, 2, "", "", true},
			{features.ShareVersion, 1, "", "", false},
			{features.ShareVersion, 0, "", "--feature share.version=2", false},
			{features.GroupVersion, 0, "--feature group.version=1", "share.version is 0", false},
		} {
			r := kmsg.NewPtrUpdateFeaturesRequest()
			r.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{
				{Feature: step.feature, MaxVersionLevel: step.level, UpgradeType: kafkatest.SafeDowngrade},
			}
			kafkatest.Do[*kmsg.UpdateFeaturesResponse](c, 2, r)
			consumer, share := source.CheckConsumerGroups(), source.CheckShareGroups()
			if !says(consumer, step.consumer) || !says(share, step.share) || source.DeadLetters() != step.deadLetters {
				t.Errorf("%+v: consumer groups: %v; share groups: %v; dead letters: %t",
					step, consumer, share, source.DeadLetters())
			}
		}
	})
}

func TestRebalanceProtocolsTurnOnlyTheConsumerProtocolOff(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.Start(t, t.TempDir(), "group.coordinator.rebalance.protocols", "classic")
		source := brokertest.Part[*groupconfig.Source](b)
		if consumer, share := source.CheckConsumerGroups(), source.CheckShareGroups(); share != nil ||
			!says(consumer, "group.coordinator.rebalance.protocols") {
			t.Errorf("consumer groups: %v; share groups: %v", consumer, share)
		}
	})
}

// waitForGate waits until every running broker refuses both kinds of group with that text, or allows them.
func waitForGate(c *brokertest.Cluster, text string) {
	c.T.Helper()
	for _, b := range c.Running() {
		source := brokertest.Part[*groupconfig.Source](b)
		waittest.For(c.T, func() bool {
			return says(source.CheckConsumerGroups(), text) && says(source.CheckShareGroups(), text)
		})
	}
}

// A registration without capabilities stands for an Apache Kafka.
func TestApacheKafkaInTheCluster(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.StartCluster(t, 3)
		first := c.Controller()
		stopKafka := func(id int32) { first.Change(meta.DeleteOp(meta.BrokerPath(id), meta.AnyVersion)) }
		c.CreateTopic("t", []int32{0, 1, 2})
		waitForGate(c, "")

		first.Change(brokertest.UnreachableBroker(7))
		waitForGate(c, "broker 7 is an Apache Kafka")
		stopKafka(7)
		waitForGate(c, "") // it has no replicas

		c.Brokers[2].Stop()
		c.Brokers[1].Stop()
		if err := brokertest.Part[*groupconfig.Source](c.StartWith(1, broker.Config{})).CheckShareGroups(); err != nil {
			t.Errorf("while a gregor is down: %v", err)
		}

		first.Change(brokertest.UnreachableBroker(2)) // a rollback
		waitForGate(c, "broker 2 is an Apache Kafka")
		stopKafka(2)
		waitForGate(c, "broker 2 is down, has a replica of topic t")
		c.Brokers[1].Stop()
		if err := brokertest.Part[*groupconfig.Source](c.StartWith(1, broker.Config{})).CheckShareGroups(); !says(err, "broker 2") {
			t.Errorf("a broker that starts while the Kafka is down: %v", err)
		}

		c.Start(2)
		waitForGate(c, "")
	})
}
