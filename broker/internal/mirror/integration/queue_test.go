package integration_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/mirror/progress"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/protocol/mirrorapi"
	"gregor/internal/testkit/waittest"
)

func TestAQueueOfThisSideKeepsItsGroupSettings(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		const key = "share.delivery.count.limit"
		source, mirror := startQueues(t), startQueues(t)
		source.fill("t", "gregor.retention.groups", "g")
		source.MustAlter(groupConfig, "g", kafkatest.Set(key, "3"))
		mirror.fill("own", "gregor.retention.groups", "g")
		mirror.MustAlter(groupConfig, "g", kafkatest.Set(key, "9"))

		mirror.must(mirrorapi.Create, linkTo(source.broker.Addr()))
		wantText(t, mirror.stopResult(nil), `keep their settings here: "g"`)
		if got := mirror.stores.GroupSettings.Keys("g")[key]; got != "9" {
			t.Errorf("the queue's %s has become %q", key, got)
		}
	})
}

func TestHiddenPartsOfAQueueStopItsPromotion(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := startWithACLs(t), start(t)
		source.fill("t", "gregor.retention.groups", "g")
		source.fill("dlq.t", "errors.deadletterqueue.group.enable", "true")
		source.fill("dlq.t.replayed")
		source.MustAlter(groupConfig, "g", kafkatest.Set("errors.deadletterqueue.topic.name", "dlq.t"))
		reveal := func(r api.Resource) {
			source.allow("copy", api.DescribeConfigs, r)
			source.allow("copy", api.Read, r)
		}
		reveal(api.Topic("t"))
		mirror.must(mirrorapi.Create, loginAt(source, "copy"))
		mirror.promoteUntil(`group "g": the link's user lacks DESCRIBE`)
		reveal(api.Group("g"))
		for _, name := range []string{"dlq.t", "dlq.t.replayed"} {
			wantText(t, mirror.awaitRefusal(), `topics of a queue: "`+name+`"`)
			reveal(api.Topic(name))
			mirror.awaitValues(name, "a", "b", "c")
		}
		mirror.promoteUntil("")
		mirror.awaitState("dlq.t.replayed", mirrorapi.Promoted)
		source.write("dlq.t.replayed", "d")
		mirror.awaitWarning("do not produce these records here")
	})
}

func TestAShareGroupThatTheSourceLacksIsNamed(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		source, mirror := startQueues(t), startQueues(t)
		source.fill("t")
		mirror.must(mirrorapi.Create, linkTo(source.broker.Addr()))
		mirror.awaitValues("t", "a", "b", "c")
		mirror.setShare("g", 2) // as an earlier controller would have left it
		wantText(t, mirror.stopResult(nil), `none at the source: "g"`)
	})
}

func TestDelayedRecordsReturnAfterBothSidesHaveDelivered(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		const delay = "gregor.deliver.after.ms"
		source, mirror := start(t), start(t)
		source.CreateTopic("t-out", 1)
		source.fill("t", "gregor.deliver.to", "t-out", delay, "290000")
		waittest.For(t, func() bool { return source.must(string(progress.AskWaiting), struct{}{}) != "null" })
		mirror.must(mirrorapi.Create, linkTo(source.broker.Addr()))
		mirror.promoteUntil("could be delivered")
		source.SetTopicConfig("t-out", "gregor.write.enabled", "false")
		mirror.promoteAndUnlink("t", "t-out")

		source.SetTopicConfig("t-out", "gregor.write.enabled", "true")
		mirror.write("t-out", "own")
		for _, s := range []*side{source, mirror} {
			s.SetTopicConfig("t", delay, "1")
			s.awaitDelivered(3)
		}
		source.adoptFrom(mirror)
		source.awaitState("t-out", mirrorapi.Failed)
		kafkatest.Do[*kmsg.DeleteTopicsResponse](source.Client, 5, &kmsg.DeleteTopicsRequest{TopicNames: []string{"t", "t-out"}})
		source.awaitValues("t-out", "own", "a", "b", "c")
		source.promoteUntil("")
		source.write("t", "d")
		source.awaitValues("t-out", "own", "a", "b", "c", "d")
	})
}
