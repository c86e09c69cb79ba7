package groupconfig

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/server/features"
)

// Cluster is what the cluster as a whole allows. The zero value allows everything.
type Cluster struct {
	Levels  *features.Levels
	Brokers *features.Brokers // nil without ZooKeeper
}

// SetCluster sets what the checks consult. It must not be called once the Source is in use.
func (s *Source) SetCluster(c Cluster) { s.cluster = c }

// CheckConsumerGroups returns nil if the consumer protocol is on. The error is for kafkaerr.Code and kafkaerr.Message,
// and names the cause and the fix.
func (s *Source) CheckConsumerGroups() error {
	if !s.Server().ConsumerGroups.Enabled {
		return kafkaerr.New(kerr.UnsupportedVersion, "The consumer group protocol is off on this broker. Add consumer "+
			"to group.coordinator.rebalance.protocols, or set group.protocol=classic in the client.")
	}
	if !s.cluster.hasLevel(features.GroupVersion, 1) {
		return kafkaerr.New(kerr.UnsupportedVersion, "The consumer group protocol is off because group.version is 0. "+
			"Run kafka-features.sh upgrade --feature group.version=1, or set group.protocol=classic in the client.")
	}
	return s.cluster.checkBrokers()
}

// CheckShareGroups is like CheckConsumerGroups for share groups.
func (s *Source) CheckShareGroups() error {
	if !s.cluster.hasLevel(features.ShareVersion, 1) {
		return kafkaerr.New(kerr.UnsupportedVersion, "Share groups are off because share.version is 0. "+
			"Run kafka-features.sh upgrade --feature share.version=2.")
	}
	return s.cluster.checkBrokers()
}

// CheckStreamsGroups is like CheckConsumerGroups for streams groups.
func (s *Source) CheckStreamsGroups() error {
	const instead = ", or set group.protocol=classic in the application."
	switch {
	case !s.Server().StreamsEnabled:
		return kafkaerr.New(kerr.UnsupportedVersion, "Streams groups are off on this broker. "+
			"Add streams to group.coordinator.rebalance.protocols"+instead)
	case !s.cluster.hasLevel(features.StreamsVersion, 1):
		return kafkaerr.New(kerr.UnsupportedVersion, "Streams groups are off because streams.version is 0. "+
			"Run kafka-features.sh upgrade --feature streams.version=1"+instead)
	case s.cluster.Brokers != nil:
		return s.cluster.Brokers.CheckStreamsGroups()
	}
	return nil
}

// DeadLetters reports whether share groups may write to their dead-letter topics.
func (s *Source) DeadLetters() bool { return s.cluster.hasLevel(features.ShareVersion, 2) }

func (c Cluster) hasLevel(feature string, level int16) bool {
	return c.Levels == nil || c.Levels.Level(feature) >= level
}

func (c Cluster) checkBrokers() error {
	if c.Brokers == nil {
		return nil
	}
	return c.Brokers.Check()
}
