package apply

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/question"
	changes "gregor/internal/admin"
	"gregor/internal/admin/consequence"
	"gregor/internal/admin/declared"
	"gregor/internal/protocol"
	"gregor/internal/protocol/diskapi"
)

// judgeRetention says what each lower retention in a plan deletes, and what each longer one does to the disks. It says
// nothing if the broker cannot be asked.
func (s *session) judgeRetention(ctx context.Context, plan []declared.Change) (found []consequence.Consequence) {
	values, harmful := map[string]map[string]*string{}, map[string][]consequence.Consequence{}
	for _, c := range plan {
		if c.Kind != "topic" || !changes.IsTopicKey(c.Key) {
			continue
		}
		if values[c.Name] == nil {
			values[c.Name] = map[string]*string{}
		}
		values[c.Name][c.Key] = c.Value()
		if c.DeletesRecords {
			harmful[c.Name] = append(harmful[c.Name], consequence.Consequence{Key: c.Key})
		}
	}
	ctx, cancel := s.BestEffort(ctx)
	defer cancel()
	for _, topic := range slices.Sorted(maps.Keys(values)) {
		var effect protocol.RetentionEffect
		if change, ok := changes.LoweredRetention(kmsg.ConfigResourceTypeTopic, topic, values[topic], harmful[topic]); ok {
			_, _ = question.Ask(ctx, s.Session, protocol.PreviewRetention, change, &effect) // not every broker has it
		}
		var growth []string
		if change, ok := changes.ChangedRetention(kmsg.ConfigResourceTypeTopic, topic, values[topic]); ok {
			_, _ = question.Ask(ctx, s.Session, diskapi.PreviewGrowth, change, &growth)
		}
		for _, c := range append(changes.RetentionConsequences(effect), changes.GrowthConsequences(growth)...) {
			c.Text = fmt.Sprintf("topic %q: %s", topic, c.Text)
			found = append(found, c)
		}
	}
	return found
}
