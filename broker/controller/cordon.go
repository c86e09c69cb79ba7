package controller

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
)

func (c *Config) cordoned() bool { return c.Cordoned != nil && c.Cordoned() }

// ring returns the brokers that may get new replicas. It leaves out this broker if it is cordoned; ZooKeeper does not
// say whether the others are.
func (cl *cluster) ring() (ring, error) {
	c := cl.conf
	if !c.cordoned() {
		return newRing(cl.brokers, cl.racks), nil
	}
	brokers := slices.DeleteFunc(slices.Clone(cl.brokers), func(id int32) bool { return id == c.BrokerID })
	if len(brokers) == 0 {
		return ring{}, refuse(kerr.InvalidReplicationFactor,
			"Broker %d has all its log directories cordoned; remove one from cordoned.log.dirs.", c.BrokerID)
	}
	return newRing(brokers, cl.racks), nil
}

func (c *Config) checkNotCordoned(replicas []int32) error {
	if slices.Contains(replicas, c.BrokerID) && c.cordoned() {
		return refuse(kerr.InvalidReplicaAssignment,
			"The manual partition assignment includes broker %d, but all its log directories are cordoned.", c.BrokerID)
	}
	return nil
}
