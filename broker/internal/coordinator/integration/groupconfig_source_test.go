package integration_test

import (
	"testing"
	"time"

	"gregor/broker/internal/coordinator/groupcoord/groupconfig"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
)

func TestChangesTakeEffect(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		const interval, limit = "group.share.assignment.interval.ms", "share.delivery.count.limit"
		dir := t.TempDir()
		b := brokertest.Start(t, dir)
		c := b.Dial()
		want := func(group string, deliveries int16, assignment time.Duration) {
			t.Helper()
			got := brokertest.Part[*groupconfig.Source](b).Share(group)
			if got.DeliveryLimit != deliveries || got.AssignmentInterval != assignment {
				t.Errorf("group %s has %+v, want %d deliveries and %v", group, got, deliveries, assignment)
			}
		}
		c.MustAlter(kafkatest.GroupResource, "a/b", kafkatest.Set(limit, "9"))
		want("a/b", 9, time.Second)
		c.MustAlter(kafkatest.BrokerResource, "", kafkatest.Set(interval, "0"))
		want("a/b", 9, 0)
		want("other", 5, 0)
		got := c.IncrementalAlter(kafkatest.BrokerResource, "", false, kafkatest.Set(interval, "15001"))
		const refusal = "42 " + interval + " must be less than or equal to group.share.max.assignment.interval.ms"
		if got != refusal {
			t.Errorf("a default above the limit: got %q, want %q", got, refusal)
		}

		b.Stop()
		b = brokertest.Start(t, dir, "group.share.max.delivery.count.limit", "7")
		want("a/b", 7, 0)
		b.Dial().MustAlter(kafkatest.GroupResource, "a/b", kafkatest.Delete(limit))
		want("a/b", 5, 0)
	})
}
