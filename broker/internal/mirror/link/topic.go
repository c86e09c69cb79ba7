package link

import (
	"fmt"
	"strconv"
	"strings"

	"gregor/broker/internal/controlplane/topics"
	"gregor/broker/internal/core/controller"
	"gregor/internal/protocol/mirrorapi"
	"gregor/internal/protocol/topickey"
)

// Capability is what a broker that can lead mirror topics registers; see meta.BrokerNode.
const Capability = "mirror"

// ForksCapability is what a broker registers that obeys topickey.MirrorForks and Topic.Committed.
const ForksCapability = "mirror-forks"

// PointsCapability is what a broker registers that takes and obeys a Point.
const PointsCapability = "mirror-points"

// stopPrefix begins the part that has Topic.Committed. Its presence is Topic.StoresForks.
const stopPrefix = "forks="

// Topic is the value of topickey.Mirror.
type Topic struct {
	Link     string
	State    mirrorapi.State // ParseTopic never gives Promoted
	SourceID [16]byte        // zero if the source has no topic ids
	// Generation grows with each change. A leader forgets a failure when it changes, and the controller ignores the
	// reports of another one.
	Generation int64
	// Since is when the topic was created empty, in Unix milliseconds. It is 0 if the topic was adopted with its records.
	Since int64

	// StoresForks says that the stop ends with topickey.MirrorForks, so that only transactions need markers.
	StoresForks bool
	// Committed has the open transactions that such a stop commits.
	Committed Producers
}

// ParseTopic reads config.Topic.Mirror, and reports false for an ordinary topic. A value that it cannot read gives a
// failed topic, so that nothing is written to it.
func ParseTopic(value string) (t Topic, isMirror bool) {
	if value == "" {
		return Topic{}, false
	}
	parts := strings.Split(value, "/")
	t = Topic{Link: parts[0], State: mirrorapi.Failed}
	if len(parts) < 5 {
		return t, true
	}
	id, idErr := controller.ParseID(parts[2])
	generation, generationErr := strconv.ParseInt(parts[3], 10, 64)
	since, sinceErr := strconv.ParseInt(parts[4], 10, 64)
	if idErr != nil || generationErr != nil || sinceErr != nil {
		return t, true
	}
	t.SourceID, t.Generation, t.Since = id, generation, since
	if committed, ok := strings.CutPrefix(parts[len(parts)-1], stopPrefix); ok {
		t.StoresForks = true
		t.Committed = Producers(committed)
	}
	switch state := mirrorapi.State(parts[1]); state {
	case mirrorapi.Mirroring, mirrorapi.Paused, mirrorapi.Stopping:
		t.State = state
	}
	return t, true
}

// String returns the value to store.
func (t Topic) String() string {
	value := fmt.Sprintf("%s/%s/%s/%d/%d", t.Link, t.State, controller.FormatID(t.SourceID), t.Generation, t.Since)
	if t.StoresForks {
		value += "//" + stopPrefix + string(t.Committed) // the sixth part is for topics.SetCopiedKeys
	}
	return value
}

// Store puts the state into a topic's keys. A mirror is also closed, so that nothing but its link writes to it.
func (t Topic) Store(keys map[string]string) {
	if t.State == mirrorapi.Promoted {
		delete(keys, topickey.Mirror)
		delete(keys, topickey.WriteEnabled)
		return
	}
	copied := topics.CopiedKeys(keys)
	keys[topickey.Mirror], keys[topickey.WriteEnabled] = t.String(), "false"
	topics.SetCopiedKeys(keys, copied)
}
