package lostend

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"gregor/internal/files/spare"
	"gregor/log/atomicfile"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

const (
	// DoubtsFile exists while the broker may have records that are not synced, or has logs that may be short.
	DoubtsFile    = "gregor-unsynced.json"
	maxDoubtsFile = 64 << 20
	unknownBoot   = "unknown"
)

// BootID changes when the machine restarts. It is empty if that is not known.
type BootID string

// MachineBootID returns the id that Linux gives to each of its starts, or "" on other systems.
func MachineBootID() BootID {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return BootID(strings.TrimSpace(string(id)))
}

// topicSet has an entry for otherTopics if it holds the topics that it does not name. So the creation of a topic that
// follows the broker's default changes no set, and writes no file.
type topicSet map[string]bool

// otherTopics is not a valid name of a topic.
const otherTopics = "*"

func newTopicSet(others bool) topicSet {
	if others {
		return topicSet{otherTopics: true}
	}
	return topicSet{}
}

func (s topicSet) has(topic string) bool {
	if member, named := s[topic]; named {
		return member
	}
	return s[otherTopics]
}

func (s topicSet) put(topic string, member bool) {
	if member == s[otherTopics] {
		delete(s, topic)
	} else {
		s[topic] = member
	}
}

func (s topicSet) intersect(other topicSet) topicSet {
	both := newTopicSet(s[otherTopics] && other[otherTopics])
	for _, named := range []topicSet{s, other} {
		for topic := range named {
			if topic != otherTopics {
				both.put(topic, s.has(topic) && other.has(topic))
			}
		}
	}
	return both
}

// doubtsNote is the content of DoubtsFile.
type doubtsNote struct {
	// Boot is the machine's boot id while there are Unsynced topics.
	Boot BootID `json:"boot,omitempty"`
	// Unsynced are the topics that may have acknowledged records only in the page cache. Release 0.8 stores none.
	Unsynced topicSet `json:"unsynced,omitempty"`
	// Doubts are those that no run has resolved yet, by topic and partition.
	Doubts map[string]map[int32]doubt `json:"doubts,omitempty"`
}

func (n *doubtsNote) add(id logdir.TopicPartition, found doubt) {
	if n.Doubts[id.Topic] == nil {
		n.Doubts[id.Topic] = map[int32]doubt{}
	}
	n.Doubts[id.Topic][id.Partition] = found
}

// LastRun is what DoubtsFile says of the run before this one.
type LastRun struct {
	note    doubtsNote
	content []byte // nil if there is no file
	damaged bool
}

// ReadLastRun takes a file that is damaged for that of another boot, which is the safe side.
func ReadLastRun(fsys vfs.FS, dataDir string) *LastRun {
	data, err := vfs.ReadFile(fsys, filepath.Join(dataDir, DoubtsFile), maxDoubtsFile)
	if errors.Is(err, fs.ErrNotExist) {
		return &LastRun{}
	}
	r := &LastRun{content: append([]byte{}, data...)}
	if err != nil || json.Unmarshal(data, &r.note) != nil {
		r.note, r.damaged = doubtsNote{Boot: unknownBoot}, true
	}
	return r
}

// NoteCopy stores that the logs are in a copy of a single broker's directory, so that each skips offsets before it
// leads, at this start or a later one. It must precede ReadLastRun.
func NoteCopy(fsys vfs.FS, dataDir string, logs []logdir.TopicPartition) error {
	note := ReadLastRun(fsys, dataDir).note
	note.Doubts = map[string]map[int32]doubt{}
	for _, id := range logs {
		note.add(id, copied)
	}
	data, _ := json.Marshal(note) // it has only strings and numbers
	err := spare.Use(dataDir, func() error { return atomicfile.Replace(fsys, filepath.Join(dataDir, DoubtsFile), data) })
	if err != nil {
		return err
	}
	return fsys.SyncDir(dataDir)
}

// Unsynced reports whether the logs of a topic were written without syncs, so that a power cut may have taken committed
// records from them. known is false if the file does not tell.
func (r *LastRun) Unsynced(topic string) (unsynced, known bool) {
	for _, found := range r.note.Doubts[topic] {
		if found == powerCut {
			return true, true
		}
	}
	return r.note.Unsynced.has(topic), r.note.Unsynced != nil
}

// doubtOf returns what the file says of a log on this boot. unsynced are the topics that the run has not synced.
func (r *LastRun) doubtOf(id logdir.TopicPartition, unsynced topicSet, boot BootID) doubt {
	found := r.note.Doubts[id.Topic][id.Partition]
	switch {
	case !unsynced.has(id.Topic):
		return found
	case r.note.Boot == boot:
		return max(found, unproven)
	}
	return max(found, powerCut)
}

// PowerCut reports whether the file shows that a power cut has met a log without syncs.
func (r *LastRun) PowerCut(id logdir.TopicPartition, boot BootID) bool {
	return r.doubtOf(id, r.note.Unsynced, boot) == powerCut
}

// unsyncedTopics returns the topics that the run has left with records that may be unsynced. If the file has such
// records and names no topic, the best guess is those that are configured so now.
func (r *LastRun) unsyncedTopics(configured topicSet) topicSet {
	switch {
	case r.note.Boot == "" || r.note.Unsynced != nil:
		return r.note.Unsynced
	case len(configured) == 0 && !r.damaged:
		return newTopicSet(true) // the settings have changed since, and any topic may have had the former ones
	}
	return configured
}
