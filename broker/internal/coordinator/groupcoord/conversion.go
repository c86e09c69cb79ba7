package groupcoord

import (
	"log/slog"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator/groupcoord/consumergroup"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/core/kafkaerr"
)

// A group moves between the classic protocol and a newer one in one write, which has the tombstones of the old kind
// and the records of the new one. Its offsets are not touched.

// upgrade runs the first event of a consumer group that is to take the place of the classic group. The members of that
// group, if it has any, stay with their partitions.
func (m *machine) upgrade(at group.Instant, join func(*consumerGroup) group.Effects) (group.Effects, error) {
	classic := m.classic
	g, records := m.newConsumerGroup(), []group.Record(nil)
	if classic.MemberCount() > 0 {
		if classic.ProtocolType() != string(consumerKind) {
			return group.Effects{}, kafkaerr.New(kerr.GroupIDNotFound, "Cannot upgrade classic group %s to consumer "+
				"group because the group does not use the consumer embedded protocol.", m.ID())
		}
		var err error
		env, rebalancing := m.consumerEnvironment(), classic.State() != group.Stable
		g.Group, records, err = consumergroup.FromClassic(at, m.ID(), env, classic.Roster(), rebalancing)
		if err != nil {
			return group.Effects{}, err
		}
	}
	e := join(g)
	if len(e.Writes) > 0 && classic.ProtocolType() != "" {
		e.Replies = append(e.Replies, m.logConversion(consumerKind, classic.MemberCount()))
	}
	return m.become(g, records, e), nil
}

// becomeStreamsGroup runs the first event of a streams group that is to take the place of an empty classic group.
func (m *machine) becomeStreamsGroup(join func(*streamsGroup) group.Effects) group.Effects {
	g := m.newStreamsGroup()
	e := join(g)
	if len(e.Writes) > 0 && m.classic.ProtocolType() != "" {
		e.Replies = append(e.Replies, m.logConversion(streamsKind, 0))
	}
	return m.become(g, nil, e)
}

// updateConsumer is update for a consumer group. If the event has left only classic members, the group goes back to the
// classic protocol.
func (m *machine) updateConsumer(at group.Instant, e group.Effects) group.Effects {
	if len(e.Writes) > 0 {
		if roster, rebalance, ok := m.consumer().ToClassic(); ok && len(roster.Members) <= m.shard.c.limits.MaxSize {
			return m.downgrade(at, roster, rebalance, e)
		}
	}
	return m.update(e)
}

// downgrade replaces the modern group with a classic group that has the members of r. The records of e, the modern
// group's last event, are superseded by the tombstones.
func (m *machine) downgrade(at group.Instant, r group.Roster, rebalance bool, e group.Effects) group.Effects {
	records := m.records.tombstones(m.ID(), m.modern.kind())
	m.setClassic(m.NewClassic(at))
	// Offsets need a record of the group even without members. Otherwise their retention would start at their commit.
	if len(r.Members) > 0 || m.classic.State() != group.Dead {
		records = append(records, m.classic.Adopt(at, r, rebalance))
	}
	e.Writes = []group.Write{{Records: records}}
	e.Replies = append(e.Replies, m.logConversion(classicKind, len(r.Members)))
	return m.write(e, nil)
}

// conversionLog is a waiter that logs a conversion once it is committed.
type conversionLog struct {
	logger  *slog.Logger
	id      string
	to      kind
	members int
}

func (m *machine) logConversion(to kind, members int) group.Reply {
	return group.Reply{To: &conversionLog{m.shard.c.config.Logger, m.ID(), to, members}}
}

func (l *conversionLog) receive(r group.Reply) {
	if r.Err == nil {
		l.logger.Info("group changed its protocol", "group", l.id, "protocol", string(l.to), "members", l.members)
	}
}
