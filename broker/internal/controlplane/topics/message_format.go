package topics

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/config"
	"gregor/broker/controller"
	"gregor/broker/internal/replication/replica"
)

// CheckReplicable returns an error if a topic with this configuration must not have several replicas. Message formats 0
// and 1 carry no leader epoch, so a follower could not tell where its log departs from a new leader's. The coordinators
// write format 2 whatever the setting says.
func CheckReplicable(name string, c *config.Topic) error {
	if c.Magic >= 2 || controller.IsInternal(name) {
		return nil
	}
	return errors.New("a topic with message.format.version below 0.11 cannot have several replicas, because that " +
		"format has no leader epochs; use 0.11 or later, which old clients can still produce to and consume from")
}

// checkFormatChange rejects a configuration that would give a replicated topic a format without leader epochs.
func checkFormatChange(t *replica.Topic, next *config.Topic) error {
	err := CheckReplicable(t.Name, next)
	replicated := func(p *replica.Partition) bool { return len(p.Leadership().Replicas) > 1 }
	if err == nil || next.Magic == t.Config().Magic || !slices.ContainsFunc(t.Partitions(), replicated) {
		return nil
	}
	return fmt.Errorf("%w: %w", err, kerr.InvalidConfig)
}
