package liveness

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/dialing"
)

func TestBrokerIsDownWhileAnotherHasItsAddress(t *testing.T) {
	run(t, serving, func(f *fixture) {
		var attempts dialing.Pool[*connection]
		attempts.SetMembership(&dialing.Membership{ClusterID: "ours", Logger: f.conf.Logger})
		f.conf.Expect = attempts.Expect
		const rebootstrapRequired = 129
		f.tell.Store(new(func(r *kmsg.ApiVersionsResponse) { r.ErrorCode = rebootstrapRequired }))
		f.become(killed)
		f.become(serving)
		time.Sleep(3 * timeout)
		synctest.Wait()
		if got := f.State(other); got != Down {
			f.t.Errorf("with another broker at its address, it is %v", got)
		}
		f.tell.Store(nil)
		time.Sleep(timeout)
		synctest.Wait()
		if got := f.State(other); got != Healthy {
			f.t.Errorf("back at its address, it is %v", got)
		}
	})
}
