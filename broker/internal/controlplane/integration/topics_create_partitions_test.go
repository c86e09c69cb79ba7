package integration_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
)

func TestCreatePartitionsAtEveryVersion(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		b := brokertest.Start(t, dir)
		c := b.Dial()
		c.CreateTopic("a", 1)
		c.Produce("a", 0, kafkatest.Batch(t, 0, kafkatest.NewRecord("k", "old", 1)))
		for v := int16(0); v <= 3; v++ {
			count := int32(v) + 2
			got := kafkatest.Do[*kmsg.CreatePartitionsResponse](c, v, kafkatest.CreatePartitionsRequest("a", count)).Topics[0]
			if got.Topic != "a" || got.ErrorCode != 0 || got.ErrorMessage != nil {
				t.Fatalf("v%d: %+v", v, got)
			}
			if n := len(c.DescribeTopic("a").Partitions); n != int(count) {
				t.Errorf("v%d: %d partitions, want %d", v, n, count)
			}
			if got := c.Produce("a", count-1, kafkatest.Batch(t, 0, kafkatest.NewRecord("k", "v", 1))); got.ErrorCode != 0 {
				t.Errorf("v%d: produce to the new partition: error %d", v, got.ErrorCode)
			}
		}
		b.Stop()
		c = brokertest.Start(t, dir).Dial()
		if n := len(c.DescribeTopic("a").Partitions); n != 5 {
			t.Errorf("%d partitions after a restart, want 5", n)
		}
		if got := kafkatest.Values(t, c.Fetch("a", 0, 0, 0).RecordBatches, 0); len(got) != 1 || got[0] != "old" {
			t.Errorf("partition 0 has %q", got)
		}
	})
}

func TestCreatePartitionsRefusals(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.Start(t, t.TempDir())
		c := b.Dial()
		c.CreateTopic("a", 3)
		twice := kafkatest.CreatePartitionsRequest("a", 9)
		twice.Topics = append(twice.Topics, twice.Topics[0])
		only := kafkatest.CreatePartitionsRequest("a", 9)
		only.ValidateOnly = true
		tests := []struct {
			r    *kmsg.CreatePartitionsRequest
			code int16
			text string
		}{
			{kafkatest.CreatePartitionsRequest("a", 3), 37, "Topic already has 3 partition(s)."},
			{kafkatest.CreatePartitionsRequest("a", 2), 37, "The topic a currently has 3 partition(s); 2 would not be an increase."},
			{kafkatest.CreatePartitionsRequest("a", -1), 37, "The topic a currently has 3 partition(s); -1 would not be an increase."},
			{kafkatest.CreatePartitionsRequest("b", 3), 3, "<null>"},
			{kafkatest.CreatePartitionsRequest("a", 100000), 44, "Excessively large number of additional partitions per request."},
			{kafkatest.CreatePartitionsRequest("a", 5, []int32{b.NodeID()}), 39, "Attempted to add 2 additional partition(s), but only 1 assignment(s) were specified."},
			{kafkatest.CreatePartitionsRequest("a", 4, []int32{99}), 39, "The manual partition assignment includes broker 99, but no such broker is registered. Start it, or choose among the live brokers [0]."},
			{twice, 42, "Duplicate topic name."},
			{only, 0, "<null>"},
		}
		for i, tt := range tests {
			resp := kafkatest.Do[*kmsg.CreatePartitionsResponse](c, 3, tt.r)
			if len(resp.Topics) != 1 || resp.Topics[0].ErrorCode != tt.code || kafkatest.Text(resp.Topics[0].ErrorMessage) != tt.text {
				t.Errorf("%d: %+v %s, want %d %q", i, resp.Topics, kafkatest.Text(resp.Topics[0].ErrorMessage), tt.code, tt.text)
			}
		}
		if n := len(c.DescribeTopic("a").Partitions); n != 3 {
			t.Errorf("%d partitions after refusals", n)
		}
		if got := kafkatest.Do[*kmsg.CreatePartitionsResponse](c, 3, kafkatest.CreatePartitionsRequest("a", 4, []int32{b.NodeID()})).Topics[0]; got.ErrorCode != 0 {
			t.Errorf("with an assignment: %d %s", got.ErrorCode, kafkatest.Text(got.ErrorMessage))
		}
	})
}
