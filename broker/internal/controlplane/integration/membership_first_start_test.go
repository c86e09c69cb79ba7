package integration_test

import (
	"sync"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/meta"
)

func TestNewBrokersStartAtTheSameTime(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := brokertest.NewCluster(t, 2).OnZooKeeper()
		session := c.ZooKeeper.Session()
		var overtake sync.Once
		session.Intercept(func(call brokertest.Call) error {
			if call.Writes(meta.ClusterIDPath) {
				overtake.Do(func() { c.StartWith(1, broker.Config{}) })
			}
			return nil
		})
		slower := brokertest.NewMember(t, session, broker.Config{}, c.Dirs[0]).MustStart()
		if got, want := slower.ClusterID(), c.Brokers[1].ClusterID(); got != want {
			t.Errorf("cluster id is %s, want %s", got, want)
		}
	})
}
