package topics

import (
	"errors"
	"slices"

	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/internal/config/systemtopic"
)

// CheckReplicable returns an error if a topic with this configuration must not have several replicas. Message formats 0
// and 1 carry no leader epoch, so a follower could not tell where its log departs from a new leader's. The coordinators
// write format 2 whatever the setting says.
func CheckReplicable(name string, c *config.Topic) error {
	if c.Magic >= 2 || systemtopic.IsInternal(name) {
		return nil
	}
	return errors.New("a topic with message.format.version below 0.11 cannot have several replicas, because that " +
		"format has no leader epochs; use 0.11 or later, which old clients can still produce to and consume from")
}

// checkFormat rejects a configuration that would give a replicated topic a format without leader epochs.
func (a *Admin) checkFormat(c *change) error {
	err := CheckReplicable(c.topic, c.next)
	if err == nil || c.next.Magic == c.previous.Magic || !a.isReplicated(c) {
		return nil
	}
	return invalidConfig("%v", err)
}

func (a *Admin) isReplicated(c *change) bool {
	switch c.by {
	case byCreation:
		return false // the planner calls CheckReplicable when it has chosen the replicas
	case byLink:
		return a.settings().InCluster() // the mirror may have no replicas yet
	}
	t := a.catalog.ByName(c.topic)
	replicated := func(p *replica.Partition) bool { return len(p.Leadership().Replicas) > 1 }
	return t != nil && slices.ContainsFunc(t.Partitions(), replicated)
}
