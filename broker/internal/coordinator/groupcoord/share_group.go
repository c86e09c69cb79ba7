package groupcoord

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/groupconfig"
	"gregor/broker/internal/coordinator/groupcoord/grouphistory"
	"gregor/broker/internal/coordinator/groupcoord/sharegroup"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/internal/config"
	"gregor/internal/limits/backoff"
)

// shareGroup is a share group (KIP-932) as a modernGroup.
type shareGroup struct {
	*sharegroup.Group
	id    string
	shard *shard
	call  *shareCall // the newest one
}

// shareEnvironment implements sharegroup.Environment.
type shareEnvironment struct {
	*topicCache
	source *groupconfig.Source
	store  *group.Store
}

func (e shareEnvironment) Settings() *config.ShareGroup { return e.source.Share(e.store.ID()) }
func (e shareEnvironment) History() *grouphistory.Log   { return e.store.History() }

func (m *machine) newShareGroup() *shareGroup {
	c, id := m.shard.c, m.ID()
	env := shareEnvironment{c.topics, c.config.GroupConfig, m.Store}
	return &shareGroup{Group: sharegroup.New(id, env), id: id, shard: m.shard}
}

// share returns the machine's share group, or nil.
func (m *machine) share() *shareGroup {
	g, _ := m.modern.(*shareGroup)
	return g
}

// shareEvent runs event on the share group, or on a new one if create is set and the id is not in use. Unlike a
// consumer group, a share group never replaces an empty classic group, whose offsets would be of no use to it.
func (m *machine) shareEvent(create bool, event func(*shareGroup) group.Effects) (group.Effects, error) {
	if err := m.prepare(); err != nil {
		return group.Effects{}, kafkaerr.New(err, "")
	}
	switch g := m.share(); {
	case g != nil:
		return m.update(event(g)), nil
	case m.classic == nil || m.classic.State() != group.Dead:
		return group.Effects{}, notShareGroup(m.ID())
	case !create:
		return group.Effects{}, groupNotFound(m.ID())
	}
	// When Kafka replays an offset, it creates a classic group that outlives the offset's tombstone, and then fails on
	// the records of a share group of that id. So the tombstone of a classic group comes first.
	g, tombstone := m.newShareGroup(), m.classic.Record()
	return m.become(g, []group.Record{tombstone}, event(g)), nil
}

func notShareGroup(id string) error {
	return kafkaerr.New(kerr.GroupIDNotFound, "Group %s is not a share group.", id)
}

func (*shareGroup) kind() kind      { return shareKind }
func (g *shareGroup) state() string { return g.State().String() }

// A share group has no committed offsets, and does not expire.

func (*shareGroup) AdmitCommit(group.Instant, *group.Commit, bool) *kerr.Error {
	return kerr.GroupIDNotFound
}

func (*shareGroup) usesTopic(string) bool { return true }
func (*shareGroup) Abandoned() bool       { return false }

// Tick implements modernGroup.
func (g *shareGroup) Tick(at group.Instant) group.Effects { return g.effects(g.Group.Tick(at), nil) }

// RemoveTopic forgets a topic that was deleted.
func (g *shareGroup) RemoveTopic(at group.Instant, id [16]byte) group.Effects {
	return g.effects(g.Group.RemoveTopic(at, id), nil)
}

// Loaded implements modernGroup.
func (g *shareGroup) Loaded(at group.Instant) group.Effects {
	return g.effects(g.Group.Loaded(at), nil)
}

// removalPause is how long a share group waits after a failed write before it looks for deleted topics again.
const removalPause = time.Second

// findDeletedTopics looks, after a pause, for the topics of a share group that were deleted while it was not loaded, or
// whose removal could not be written. A removal that fails leads here again.
func (m *machine) findDeletedTopics(pause time.Duration) group.Effects {
	if m.findingTopics || len(m.unknownShareTopics()) == 0 {
		return group.Effects{}
	}
	m.findingTopics = true
	p, id := m.shard, m.ID()
	find := func(ctx context.Context, _ *kerr.Error) {
		if backoff.Sleep(ctx, pause) != nil {
			return
		}
		var unknown []sharegroup.Topic
		p.Event(id, func(m *machine, _ group.Instant) group.Effects {
			m.findingTopics = false
			unknown = m.unknownShareTopics()
			return group.Effects{}
		})
		p.removeDeletedTopics(ctx, id, unknown)
	}
	return group.Effects{Replies: []group.Reply{p.c.afterCommit(find)}}
}

// unknownShareTopics returns the topics of the machine's share group that the catalog does not have.
func (m *machine) unknownShareTopics() []sharegroup.Topic {
	g := m.share()
	if g == nil {
		return nil
	}
	known := func(t sharegroup.Topic) bool { return m.shard.c.config.Catalog.ByID(t.ID) != nil }
	return slices.DeleteFunc(g.Topics(), known)
}

// removeDeletedTopics removes from a share group those of the topics that the metadata does not have either.
func (p *shard) removeDeletedTopics(ctx context.Context, id string, topics []sharegroup.Topic) {
	if p.c.config.Catalog.MayLackTopics() {
		return
	}
	for _, t := range topics {
		stored, err := p.c.readTopic(ctx, t.Name)
		if err != nil {
			return // keeping a topic does no harm, and the next load asks again
		}
		if stored.is(t.ID) {
			continue
		}
		p.Event(id, func(m *machine, at group.Instant) group.Effects {
			if g := m.share(); g != nil && m.Err() == nil {
				return m.update(g.RemoveTopic(at, t.ID))
			}
			return group.Effects{}
		})
	}
}
