package integration_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
)

func TestProducerIDsAtEveryVersionAndOverRestarts(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir := t.TempDir()
		seen := map[int64]bool{}
		for range 2 {
			b := brokertest.Start(t, dir)
			c := b.Dial()
			for v := int16(0); v <= 5; v++ {
				for _, r := range []*kmsg.InitProducerIDRequest{kafkatest.InitProducerIDRequest(nil, -1, -1), kafkatest.InitProducerIDRequest(nil, 7, 3)} {
					resp := kafkatest.Do[*kmsg.InitProducerIDResponse](c, v, r)
					if resp.ErrorCode != 0 || resp.ProducerEpoch != 0 || resp.ProducerID < 0 || seen[resp.ProducerID] {
						t.Fatalf("v%d: %+v, seen before: %v", v, resp, seen[resp.ProducerID])
					}
					seen[resp.ProducerID] = true
				}
			}
			b.Stop()
		}
	})
}

func TestInitProducerIDRefusals(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.Start(t, t.TempDir()).Dial()
		empty, name := "", "tx"
		for v := int16(0); v <= 5; v++ {
			half := kerr.InvalidRequest.Code
			if v < 3 {
				half = 0 // the fields do not exist
			}
			for i, tt := range []struct {
				r    *kmsg.InitProducerIDRequest
				want int16
			}{
				{kafkatest.InitProducerIDRequest(&empty, -1, -1), kerr.InvalidRequest.Code},
				{kafkatest.InitProducerIDRequest(&name, -1, -1), kerr.InvalidTransactionTimeout.Code},
				{kafkatest.InitProducerIDRequest(nil, 5, -1), half},
				{kafkatest.InitProducerIDRequest(nil, -1, 5), half},
			} {
				resp := kafkatest.Do[*kmsg.InitProducerIDResponse](c, v, tt.r)
				if resp.ErrorCode != tt.want || tt.want != 0 && (resp.ProducerID != -1 || resp.ProducerEpoch != -1) {
					t.Errorf("v%d request %d: %+v, want error %d", v, i, resp, tt.want)
				}
			}
		}
	})
}
