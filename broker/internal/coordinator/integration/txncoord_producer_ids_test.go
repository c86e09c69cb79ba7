package integration_test

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
)

func TestProducerRetriesIfAShutdownInterruptsTheAllocationOfItsID(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		session := brokertest.NewZooKeeper(t).Session()
		b := brokertest.NewMember(t, session, broker.Config{}, t.TempDir()).MustStart()
		session.Intercept(func(c brokertest.Call) error {
			if c.Writes(meta.ProducerIDBlockPath) {
				return context.Canceled
			}
			return nil
		})
		resp := kafkatest.Do[*kmsg.InitProducerIDResponse](b.Dial(), 4, kafkatest.InitProducerIDRequest(nil, -1, -1))
		kafkatest.WantCode(t, "InitProducerId", resp.ErrorCode, kerr.CoordinatorLoadInProgress)
	})
}
