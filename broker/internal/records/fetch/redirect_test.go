package fetch

import (
	"testing"
	"testing/synctest"
)

// KafkaJS discards a response with any error, and with it the redirects of the other partitions.
func TestErrorsAndRedirectsTakeTurnsByResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newLeader(t)
		electForBoth(b, 1, 1, 0, 1, 2)
		redirects := func(partitions int32) (count int) {
			c := b.newClient(11, consumerID)
			c.request.Rack, c.request.SessionEpoch = "rack", -1
			for n := range partitions {
				c.name("a", n, 5)
			}
			for _, p := range c.send(0).receive().Topics[0].Partitions {
				if p.ErrorCode == 0 && p.PreferredReadReplica == 1 {
					count++
				}
			}
			return count
		}
		redirects(1) // partition 0 is one fetch ahead
		for i, want := range []int{2, 0, 2, 0} {
			if got := redirects(2); got != want {
				t.Errorf("response %d redirects %d partitions, want %d", i, got, want)
			}
		}
	})
}
