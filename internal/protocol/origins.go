package protocol

import (
	"slices"
	"strconv"
	"strings"
)

// TopicOrigins asks any broker for the origins of the topics that have some, and that the user may describe.
const TopicOrigins Question[struct{}, map[string]Origins] = "topic.origins"

// ReplayTopicSuffix follows the name of a dead-letter topic in that of the topic with the progress of its replays.
const ReplayTopicSuffix = ".replayed"

// Origin is an id that a topic had in a cluster from which it was mirrored. Dead letters and the progress of replays
// name topics by id, and a mirror does not change records.
//
// The topic with the progress of replays has the ids of its dead-letter topic instead, each with an End: the records
// below that offset, and from the previous End on, were written under that id, and their jobs have been copied too.
type Origin struct {
	ID  string `json:"id"` // in Kafka's text form
	End int64  `json:"end,omitempty"`
}

// Origins has the oldest first.
type Origins []Origin

// ParseOrigins reads what String returns. An End that is no number counts as 0.
func ParseOrigins(text string) (all Origins) {
	for item := range strings.SplitSeq(text, ",") {
		id, number, _ := strings.Cut(item, ":")
		end, _ := strconv.ParseInt(number, 10, 64)
		if id != "" {
			all = append(all, Origin{id, end})
		}
	}
	return all
}

// String returns the value of the topic key gregor.mirror.origins.
func (all Origins) String() string {
	items := make([]string, len(all))
	for i, o := range all {
		items[i] = o.ID
		if o.End > 0 {
			items[i] += ":" + strconv.FormatInt(o.End, 10)
		}
	}
	return strings.Join(items, ",")
}

// Has reports whether one of the origins has an id.
func (all Origins) Has(id string) bool {
	return slices.ContainsFunc(all, func(o Origin) bool { return o.ID == id })
}

// At returns the id under which the record at an offset counts, or "" if that is the id in this cluster.
func (all Origins) At(offset int64) string {
	for _, o := range all {
		if offset < o.End {
			return o.ID
		}
	}
	return ""
}
