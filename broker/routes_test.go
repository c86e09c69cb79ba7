package broker_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/api"
	"gregor/broker/internal/brokertest"
	"gregor/broker/internal/kafkatest"
)

// Every version of every key that is advertised is answered at that version, also when it asks for nothing.
func TestEveryAdvertisedVersionIsAnswered(t *testing.T) {
	b := brokertest.Start(t, t.TempDir())
	for _, a := range brokertest.Part[*api.Router](b).Routes() {
		for v := range a.MaxVersion + 1 {
			r := kmsg.RequestForKey(a.Key.Int16())
			if av, ok := r.(*kmsg.ApiVersionsRequest); ok {
				av.ClientSoftwareName, av.ClientSoftwareVersion = "test", "1"
			}
			if p, ok := r.(*kmsg.ProduceRequest); ok {
				p.Acks = -1
			}
			c := b.Dial()
			if got := kafkatest.Do[kmsg.Response](c, v, r); got.Key() != a.Key.Int16() {
				t.Errorf("key %d v%d is answered with key %d", a.Key.Int16(), v, got.Key())
			}
			c.Conn.Close()
		}
	}
}
