package adopt

import (
	"fmt"
	"strings"

	"gregor/broker/config"
	"gregor/broker/controller"
)

// noteIgnoredKeys warns of the keys that save a topic's records from retention in gregor, and mean nothing to Kafka.
func noteIgnoredKeys(t *controller.Topic, left *Left) {
	warn := func(key, loss string) {
		left.Changed = append(left.Changed, fmt.Sprintf("topic %s: Kafka ignores %s, and its retention deletes %s; "+
			"to keep them, first set retention.ms=-1 and retention.bytes=-1 in gregor, and export again",
			t.Name, key, loss))
	}
	if config.DeliveryOf(t.Config).To != "" {
		warn("gregor.deliver.to", "records that wait for delivery")
	}
	if strings.Trim(t.Config["gregor.retention.groups"], ", ") != "" {
		warn("gregor.retention.groups", "records that the groups have not finished")
	}
	if strings.EqualFold(strings.TrimSpace(t.Config["gregor.archive"]), "true") {
		warn("gregor.archive", "expired records without archiving them")
	}
	if enablesTiering(tieredKey, t.Config[tieredKey]) {
		left.Changed = append(left.Changed, fmt.Sprintf("topic %s is tiered: Kafka needs a storage plugin for it, and "+
			"none has been tested with gregor's store; to take the older records along, run gregor data recall and export again",
			t.Name))
	}
}
