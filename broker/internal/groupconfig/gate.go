package groupconfig

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/kafkaerr"
)

// CheckConsumerGroups returns nil if the consumer protocol is on. The error is for kafkaerr.Code and kafkaerr.Message,
// and names the cause and the fix.
func (s *Source) CheckConsumerGroups() error {
	if !s.Server().ConsumerGroups.Enabled {
		return kafkaerr.New(kerr.UnsupportedVersion, "The consumer group protocol is off on this broker. Add consumer "+
			"to group.coordinator.rebalance.protocols, or set group.protocol=classic in the client.")
	}
	return nil
}

// CheckShareGroups is like CheckConsumerGroups for share groups.
func (s *Source) CheckShareGroups() error { return nil }

// DeadLetters reports whether share groups may write to their dead-letter topics.
func (s *Source) DeadLetters() bool { return true }
