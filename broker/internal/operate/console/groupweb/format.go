package groupweb

import (
	"fmt"
	"net/url"
	"strconv"
	"strings"

	"gregor/broker/internal/operate/console/ui"
	"gregor/broker/internal/operate/inspect/groupview"
	"gregor/internal/protocol"
)

// isRebalancing reports whether a state is one that a group only passes through.
func isRebalancing(state string) bool {
	return state != "Stable" && state != "Empty" && state != "Dead" && state != "NotReady"
}

// taskLines returns a line for each role in which a member of a streams group has tasks.
func taskLines(t *groupview.Tasks) (lines []string) {
	add := func(role string, names []string) {
		if len(names) > 0 {
			lines = append(lines, role+" tasks "+strings.Join(names, ", "))
		}
	}
	if t != nil {
		add("Active", t.Active)
		add("Standby", t.Standby)
		add("Warm-up", t.Warmup)
	}
	return lines
}

// recordURL returns the page of one record.
func recordURL(topic string, partition int32, offset int64) string {
	return fmt.Sprintf("%s?partition=%d&offset=%d&limit=1", ui.TopicURL(topic), partition, offset)
}

// ranges writes sorted partitions as in "0-3, 7".
func ranges(partitions []int32) string {
	var parts []string
	for i := 0; i < len(partitions); i++ {
		first, text := i, strconv.Itoa(int(partitions[i]))
		for i+1 < len(partitions) && partitions[i+1] == partitions[i]+1 {
			i++
		}
		if i > first {
			text += "-" + strconv.Itoa(int(partitions[i]))
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, ", ")
}

// skipURL returns the preview of a reset that moves a group past one record.
func skipURL(group string, at *protocol.Position) string {
	query := url.Values{
		"to": {"offset"}, "value": {fmt.Sprint(at.Offset + 1)}, "topics": {fmt.Sprintf("%s:%d", at.Topic, at.Partition)},
	}
	return ui.GroupURL(group) + "/reset?" + query.Encode()
}

// replayedQueue is the queue whose replayed dead letters a group counts.
type replayedQueue struct{ Topic, Group string }

// queueOfReplays returns nil for an ordinary group.
func queueOfReplays(id string) *replayedQueue {
	rest, isReplay := strings.CutPrefix(id, protocol.ReplayGroupPrefix)
	topic, group, hasGroup := strings.Cut(rest, ":")
	if !isReplay || !hasGroup {
		return nil
	}
	return &replayedQueue{topic, group}
}
