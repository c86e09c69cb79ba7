package control

import (
	"context"
	"maps"
	"slices"
	"strings"

	"gregor/broker/internal/mirror/rules"
)

// streamsWarnings names the Kafka Streams applications among the topics of a failover. Their local stores may have
// what was never copied, so they would count the repeated input twice. It needs nothing from the source.
func (w *worker) streamsWarnings(ctx context.Context, topics []topic) (warnings []string) {
	const fix = "; delete the state.dir of each instance before it starts here"
	names := slices.Sorted(slices.Values(namesOf(unpromoted(topics))))
	groups := map[string]bool{}
	replies, _ := askAll(ctx, w.Self(), readersQuestion, names, w.manager.localReaders) // the topics are named instead
	for _, reply := range replies {
		for _, reader := range reply.Value {
			groups[reader.Group] = true
		}
	}
	applications := map[string]bool{}
	var changelogs []string
	for _, name := range names {
		if id := rules.StreamsApplication(name, groups); id != "" {
			applications[id] = true
		} else if strings.HasSuffix(name, "-changelog") {
			changelogs = append(changelogs, name)
		}
	}
	if len(applications) > 0 {
		warnings = append(warnings, "these Kafka Streams applications may have local state that is newer than the copy: "+
			listed(slices.Sorted(maps.Keys(applications)))+fix)
	}
	if len(changelogs) > 0 {
		warnings = append(warnings, "these topics look like the changelogs of Kafka Streams applications, whose local "+
			"state may be newer than the copy: "+listed(changelogs)+fix)
	}
	return warnings
}
