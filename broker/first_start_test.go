package broker_test

import (
	"sync"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/meta"
)

// Both brokers find ZooKeeper empty, and the one that is slower to create the cluster must join the other's.
func TestBrokersStartTogetherOnAnEmptyZooKeeper(t *testing.T) {
	zooKeeper := brokertest.NewZooKeeper(t)
	quick := brokertest.NewMember(t, zooKeeper.Session(), broker.Config{}, t.TempDir(), "broker.id", "1")
	session := zooKeeper.Session()
	overtake := sync.OnceFunc(func() { quick.MustStart() })
	session.Intercept(func(c brokertest.Call) error {
		if c.Writes(meta.ClusterIDPath) {
			overtake()
		}
		return nil
	})
	slow := brokertest.NewMember(t, session, broker.Config{}, t.TempDir(), "broker.id", "2").MustStart()
	if slow.ClusterID() != quick.ClusterID() {
		t.Errorf("cluster ids %s and %s", slow.ClusterID(), quick.ClusterID())
	}
}
