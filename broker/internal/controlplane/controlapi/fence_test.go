package controlapi

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestBrokerStaysBehindBetweenSlowRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var f Fence
		want := func(behind bool, d time.Duration, when string) {
			t.Helper()
			for range d / time.Millisecond {
				if f.Behind() != behind {
					t.Fatalf("%s, Behind reports %v", when, !behind)
				}
				time.Sleep(time.Millisecond)
			}
		}
		end := f.beginRequest()
		want(false, overdueAfter/2, "during a quick request")
		end()
		want(false, catchUpTime, "after a quick request")

		end = f.beginRequest()
		time.Sleep(2 * overdueAfter)
		end()
		end = f.beginRequest()
		want(true, 2*catchUpTime, "during the request that has waited behind a slow one")
		end()
		time.Sleep(catchUpTime + time.Millisecond)
		want(false, catchUpTime, "after both")
	})
}

func TestBrokerIsBehindSinceItsFirstSlowRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var f Fence
		slowRequest := func() {
			defer f.beginRequest()()
			time.Sleep(2 * overdueAfter)
		}
		first := time.Now()
		slowRequest()
		slowRequest()
		if !f.BehindSince(first) {
			t.Error("two slow requests in a row do not count as one time of being behind")
		}
		time.Sleep(2 * catchUpTime)
		slowRequest()
		if f.BehindSince(first) {
			t.Error("the broker is behind since its first request, although it has caught up in between")
		}
	})
}
