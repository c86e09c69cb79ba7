package restore

import (
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/mirror/rules"
)

// hasStreamsMembers reports whether the record of a classic group names the assignor of Kafka Streams.
func hasStreamsMembers(value []byte) bool {
	var stored kmsg.GroupMetadataValue
	return stored.ReadFrom(value) == nil && stored.Protocol != nil && *stored.Protocol == "stream"
}

// describeStreams returns a line about the Kafka Streams applications, if there are any. Their local stores are not
// rolled back with the broker, so they would count the repeated input twice.
func (p *plan) describeStreams() string {
	found := maps.Clone(p.streams)
	for _, t := range p.topics {
		if id := rules.StreamsApplication(t.name, p.groups); id != "" {
			found[id] = true
		}
	}
	if len(found) == 0 {
		return ""
	}
	names := listed(slices.Sorted(maps.Keys(found)))
	if p.lostNothing() && p.keepsTransactions && len(p.skipping) == 0 {
		return fmt.Sprintf("These Kafka Streams applications need not delete their state.dir, because nothing is lost: %s.\n",
			names)
	}
	return fmt.Sprintf("These Kafka Streams applications may have local state that is newer than the backup: %s. "+
		"Stop them, and delete the state.dir of each instance before it starts again.\n", names)
}
