package integration_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
)

// A running broker cannot be unregistered.
func TestUnregisterBroker(t *testing.T) {
	b := brokertest.Start(t, t.TempDir(), "broker.id", "7")
	for id, want := range map[int32]*kerr.Error{7: kerr.InvalidRequest, 8: kerr.BrokerIDNotRegistered,
		-1: kerr.BrokerIDNotRegistered} {
		r := kmsg.NewPtrUnregisterBrokerRequest()
		r.BrokerID = id
		if resp := kafkatest.Do[*kmsg.UnregisterBrokerResponse](b.Dial(), 0, r); resp.ErrorCode != want.Code ||
			resp.ErrorMessage == nil {
			t.Errorf("broker %d: %+v, want %v", id, resp, want)
		}
	}
}
