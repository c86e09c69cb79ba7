package streamsgroup

import (
	"cmp"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/assignor"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/coordinator/groupcoord/task"
	"gregor/broker/internal/coordinator/groupcoord/topology"
	"gregor/broker/internal/core/kafkaerr"
)

// metadata is the group's own view of the topics of its topology.
type metadata struct {
	fresh      bool
	names      []string // sorted, whether they exist or not
	topics     map[string]*assignor.Topic
	hash       int64
	configured *topology.Configured
	change     grouphistory.Event // what last changed the hash
}

func (d *metadata) partitions(topic string) int32 { return valueOf(d.topics[topic]).Partitions }
func (d *metadata) ready() bool                   { return d.configured != nil && d.configured.Status == nil }

// TopicsChanged tells the group that a topic was created, deleted or changed. The next heartbeat looks at its topics.
func (g *Group) TopicsChanged() { g.metadata.fresh = false }

// Topology returns the group's topology, or nil if it has none.
func (g *Group) Topology() *topology.Topology { return g.topology }

// MissingTopics returns the internal topics that must be created. The result must not be changed.
func (g *Group) MissingTopics() []topology.InternalTopic {
	return valueOf(g.metadata.configured).Create
}

// Subscribed reports whether the group has members and its topology reads a topic.
func (g *Group) Subscribed(topic string) bool {
	_, read := g.readers[topic]
	return read && g.members.Len() > 0
}

func (g *Group) setTopology(t *topology.Topology) {
	g.topology, g.metadata = t, metadata{names: t.Topics()}
	g.inputs, g.readers = make(map[string][]string), make(map[string]string)
	for _, sub := range t.Subtopologies {
		g.inputs[sub.ID] = sortedSet(sub.Inputs())
		for _, topic := range g.inputs[sub.ID] {
			g.readers[topic] = sub.ID
		}
	}
}

func sortedSet(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

// refreshMetadata changes nothing that is stored, so it may run before a request is accepted.
func (g *Group) refreshMetadata() {
	d := &g.metadata
	if d.fresh {
		return
	}
	before := d.topics
	d.fresh, d.topics = true, make(map[string]*assignor.Topic, len(d.names))
	for _, name := range d.names {
		if t := g.env.Topic(name); t != nil {
			d.topics[name] = t
		}
	}
	if hash := assignor.MetadataHash(slices.Collect(maps.Values(d.topics))); hash != d.hash || d.configured == nil {
		d.hash, d.change = hash, assignor.TopicChange(d.names, before, d.topics)
		d.configured = g.topology.Configure(d.partitions)
		g.endpoints.topicsChanged()
	}
}

// checkTopology rejects a join that would change the topology, and a report of tasks that the topology does not have.
func (g *Group) checkTopology(m *member, r *Request) error {
	if t, known := r.Joining, g.topology; t != nil {
		if known != nil && (t.Epoch > known.Epoch || t.Epoch == known.Epoch && !t.Equal(known)) {
			return kafkaerr.New(kerr.InvalidRequest, "Topology updates are not supported yet.")
		}
		return nil
	}
	if g.refreshMetadata(); !g.metadata.ready() {
		return nil
	}
	for _, list := range taskLists(r.StreamsGroupHeartbeatRequest) {
		for _, tasks := range list {
			if err := g.checkTasks(m, tasks); err != nil {
				return err
			}
		}
	}
	return nil
}

func (g *Group) checkTasks(m *member, tasks kmsg.TaskIDs) error {
	subs, id := g.metadata.configured.Subtopologies, tasks.SubtopologyID
	i, found := slices.BinarySearchFunc(subs, id, func(s task.Subtopology, id string) int {
		return cmp.Compare(s.ID, id)
	})
	if !found {
		return kafkaerr.New(kerr.InvalidRequest, "Subtopology %.255s does not exist in the topology.", id)
	}
	for _, p := range tasks.Partitions {
		if p >= 0 && p < subs[i].Tasks {
			continue
		}
		// A member still has its tasks when a topic is created again with fewer partitions.
		if _, held := m.holds(task.ID{Subtopology: id, Partition: p}); held == 0 {
			return kafkaerr.New(kerr.InvalidRequest,
				"Task %d for subtopology %s is invalid. Number of tasks for this subtopology: %d", p, id, subs[i].Tasks)
		}
	}
	return nil
}
