package integration_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
)

func TestOnlyStartingReaderIsToldOfUnconfirmedEnd(t *testing.T) {
	t.Parallel()
	b := brokertest.StartReplicated(t, broker.Config{}, "min.insync.replicas", "2")
	b.Write("a")
	b.Elect(1, 2, 0, 1, 2)
	b.Elect(0, 3, 0)
	dial := func() *kafkatest.Client {
		c := b.Dial()
		hello := kmsg.NewPtrApiVersionsRequest()
		hello.ClientSoftwareName, hello.ClientSoftwareVersion = "librdkafka", "2.0.2"
		kafkatest.Do[*kmsg.ApiVersionsResponse](c, 3, hello)
		return c
	}
	read := func(c *kafkatest.Client) int16 {
		r := consumerFetch(b, 0)
		r.MaxWaitMillis = 100
		return kafkatest.Do[*kmsg.FetchResponse](c, 11, r).Topics[0].Partitions[0].ErrorCode
	}
	running, starting := dial(), dial()
	starting.ListOffset(2, kafkatest.ListOffsetsRequest(topic, -2, 0))

	deadline := time.Now().Add(kafkatest.Timeout)
	for code := int16(0); code != kerr.NotEnoughReplicas.Code; {
		if time.Now().After(deadline) {
			t.Fatalf("the starting reader still gets error %d, want NOT_ENOUGH_REPLICAS", code)
		}
		kafkatest.WantCode(t, "the running reader", read(running), kerr.NotLeaderForPartition)
		code = read(starting)
	}
	kafkatest.WantCode(t, "the running reader", read(running), kerr.NotLeaderForPartition)
}
