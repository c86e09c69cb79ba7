package groupcoord

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/groupcoord/consumergroup"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/groupconfig"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/internal/config"
)

// consumerGroup is a group of the consumer protocol (KIP-848) as a modernGroup.
type consumerGroup struct {
	*consumergroup.Group
	resolving bool // its regular expressions are being matched
}

// consumerEnvironment implements consumergroup.Environment.
type consumerEnvironment struct {
	*topicCache
	source *groupconfig.Source
	store  *group.Store
}

func (e consumerEnvironment) Settings() *config.ConsumerGroup { return e.source.Consumer(e.store.ID()) }
func (e consumerEnvironment) History() *grouphistory.Log      { return e.store.History() }

func (m *machine) consumerEnvironment() consumerEnvironment {
	return consumerEnvironment{m.shard.c.topics, m.shard.c.config.GroupConfig, m.Store}
}

func (m *machine) newConsumerGroup() *consumerGroup {
	return &consumerGroup{Group: consumergroup.New(m.ID(), m.consumerEnvironment())}
}

// consumer returns the machine's consumer group, or nil.
func (m *machine) consumer() *consumerGroup {
	g, _ := m.modern.(*consumerGroup)
	return g
}

func (*consumerGroup) kind() kind      { return consumerKind }
func (g *consumerGroup) state() string { return g.State().String() }

func (g *consumerGroup) AdmitCommit(_ group.Instant, c *group.Commit, transactional bool) *kerr.Error {
	return g.CheckCommit(c, transactional)
}

// usesTopic counts every topic until the members' regular expressions have been matched.
func (g *consumerGroup) usesTopic(topic string) bool {
	return g.Subscribed(topic) || g.HasUnresolvedRegex()
}

func (g *consumerGroup) Abandoned() bool { return g.MemberCount() == 0 }
