package integration_test

import (
	"slices"
	"testing"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/problem"
	"gregor/internal/protocol/mirrorapi"
)

func TestStandbyThatLacksATopic(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := linked(t)
		clash := func(name string) {
			mirror.CreateTopic(name, 1)
			source.fill(name)
			mirror.broker.AwaitStuck(problem.MirrorTopicMissing, name)
			mirror.await(func(l mirrorapi.Link) bool { return slices.Equal(l.Pending, []string{name}) })
		}
		clash("taken")
		mirror.broker.DeleteTopic("taken")
		mirror.awaitValues("taken", "a", "b", "c")
		mirror.broker.AwaitUnstuck(problem.MirrorTopicMissing)

		clash("tardy")
		source.broker.Stop()
		mirror.broker.Kill()
		mirror = startIn(t, mirror.broker.DataDir())
		wantText(t, mirror.must(mirrorapi.Status, mirrorapi.StatusRequest{BeforeStop: true}), "were not copied", `"pending":["tardy"]`)
		mirror.broker.AwaitStuck(problem.MirrorTopicMissing, "tardy")
		mirror.broker.AwaitStuck(problem.MirrorSource, "cannot read its source")
		wantText(t, mirror.must(mirrorapi.Failover, named()), "were not copied", "tardy")
		mirror.broker.AwaitUnstuck(problem.MirrorTopicMissing)
		mirror.broker.AwaitUnstuck(problem.MirrorSource)
	})
}

func TestStandbyThatStandsStill(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := linked(t)
		kafkatest.WantCode(t, "closing", source.SetTopicConfig("t", "gregor.read.enabled", "false"), nil)
		source.write("t", "d")
		mirror.broker.AwaitStuck(problem.MirrorStalled, "partition t-0")
		source.SetTopicConfig("t", "gregor.read.enabled", "true")
		mirror.broker.AwaitUnstuck(problem.MirrorStalled)
	})
}
