package integration_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/server/turnaway"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/protocol"
)

func TestCutOffLeaderResetsNoConsumer(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	c := b.Dial()
	c.CreateTopic("a", 1)
	hello := kmsg.NewPtrApiVersionsRequest()
	hello.ClientSoftwareName, hello.ClientSoftwareVersion = protocol.SoftwareName, "1" // which is not turned away
	kafkatest.Do[*kmsg.ApiVersionsResponse](c, 3, hello)
	for cutOff, want := range map[bool]*kerr.Error{false: kerr.OffsetOutOfRange, true: kerr.NotLeaderForPartition} {
		brokertest.Part[*turnaway.Gate](b).Set("it is cut off", cutOff)
		kafkatest.WantCode(t, "a fetch beyond the end", c.Fetch("a", 0, 5, 0).ErrorCode, want)
	}
}
