// Package brokertest runs a whole broker for the tests of its internal packages. It imports package broker, so those
// tests are external: package fetch_test, not package fetch.
//
// Put a test inside [Run], unless it needs real sockets, as for sendfile, or counts allocations:
//
//	brokertest.Run(t, func(t testing.TB) {
//		c := brokertest.StartCluster(t, 3)
//		c.CreateTopic("a", []int32{1, 2})
//		c.Brokers[1].Kill()
//		c.WaitForISR("a", 0, 2)
//	})
//
// A plain go test runs the same test on the real clock, so it must wait for conditions with package waittest.
package brokertest
