package adopt

import (
	"fmt"
	"strings"

	"gregor/broker/internal/core/controller"
	"gregor/internal/config"
)

// noteIgnoredKeys warns of the keys that save a topic's records from retention in gregor, and mean nothing to Kafka.
func noteIgnoredKeys(t *controller.Topic, left *Left) {
	for _, key := range config.AllTopicKeys() {
		value := t.Config[key.Name()]
		isSet := strings.Trim(strings.TrimSpace(value), ", ") != "" // a list may have only empty items
		if key.InKafka.Deletes == "" || !isSet || !key.InKafka.OnlyIf.Holds(value) {
			continue
		}
		left.Changed = append(left.Changed, fmt.Sprintf("topic %s: Kafka ignores %s, and its retention deletes %s; "+
			"to keep them, first set retention.ms=-1 and retention.bytes=-1 in gregor, and export again",
			t.Name, key.Name(), key.InKafka.Deletes))
	}
	if enablesTiering(config.TieringKey, t.Config[config.TieringKey]) {
		left.Changed = append(left.Changed, fmt.Sprintf("topic %s is tiered: Kafka needs a storage plugin for it, and "+
			"none has been tested with gregor's store; to take the older records along, run gregor data recall and export again",
			t.Name))
	}
}
