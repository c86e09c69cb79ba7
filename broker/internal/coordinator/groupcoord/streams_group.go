package groupcoord

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/streamsgroup"
	"gregor/broker/internal/core/kafkaerr"
)

// streamsGroup is a streams group (KIP-1071) as a modernGroup.
type streamsGroup struct {
	*streamsgroup.Group
	creation topicCreation
}

// streamsEnvironment implements streamsgroup.Environment.
type streamsEnvironment struct{ consumerEnvironment }

func (e streamsEnvironment) Settings() *streamsgroup.Settings {
	return (*streamsgroup.Settings)(e.source.Streams(e.store.ID()))
}

func (e streamsEnvironment) Committed(topic string, partition int32) int64 {
	o, _ := e.store.Committed(group.Partition{Topic: topic, Number: partition})
	return max(o.Offset, 0)
}

func (m *machine) newStreamsGroup() *streamsGroup {
	return &streamsGroup{Group: streamsgroup.New(m.ID(), streamsEnvironment{m.consumerEnvironment()})}
}

// streams returns the machine's streams group, or nil.
func (m *machine) streams() *streamsGroup {
	g, _ := m.modern.(*streamsGroup)
	return g
}

func notStreamsGroup(id string) error {
	return kafkaerr.New(kerr.GroupIDNotFound, "Group %s is not a streams group.", id)
}

func (*streamsGroup) kind() kind      { return streamsKind }
func (g *streamsGroup) state() string { return g.State().String() }

// Offsets are committed and expire as in a consumer group.

func (g *streamsGroup) AdmitCommit(_ group.Instant, c *group.Commit, transactional bool) *kerr.Error {
	return g.CheckCommit(c, transactional)
}

func (g *streamsGroup) Abandoned() bool { return g.MemberCount() == 0 }

func (g *streamsGroup) usesTopic(topic string) bool { return g.Subscribed(topic) }
