package consumergroup

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/assignor"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/broker/internal/coordinator/groupcoord/memberset"
	"gregor/broker/internal/core/kafkaerr"
)

// FromClassic converts a classic group of consumers. The members keep their partitions, and the generation becomes
// every epoch. rebalancing says that the classic group is not stable.
//
// It returns the records of the new group, which must follow the tombstone of the classic one. The heartbeat that asked
// for the conversion must be the group's next event, and its records must go into the same batch. If that heartbeat is
// rejected, drop the group.
func FromClassic(
	at group.Instant, id string, env Environment, roster group.Roster, rebalancing bool,
) (*Group, []group.Record, error) {
	g := New(id, env)
	switch {
	case !env.Settings().Upgrade:
		return nil, nil, g.cannotUpgrade("online upgrade is disabled.")
	case len(roster.Members) > g.maxSize():
		return nil, nil, g.cannotUpgrade("the group size exceeds the consumer group maximum size.")
	}
	s := step{Instant: at}
	members := make([]*member, len(roster.Members))
	assigned, claimed := make([]assignor.Assignment, len(members)), make([]assignor.Assignment, len(members))
	for i := range roster.Members {
		in := &roster.Members[i]
		if g.members.KeyBytesWith(in.ID) > memberset.MaxKeyBytes {
			return nil, nil, g.cannotUpgrade("the ids of the group and its members are too long. Use shorter ids.")
		}
		info, subscription, err := g.importInfo(in, roster.Protocol)
		if err != nil {
			return nil, nil, err
		}
		if assigned[i], err = g.importAssignment(in.Assignment); err != nil {
			return nil, nil, err
		}
		claimed[i] = g.ownedIn(subscription).assignment()
		members[i] = g.addMember(newMember(in.ID))
		g.setInfo(&s, members[i], info)
		g.startSession(&s, members[i])
	}
	g.refreshMetadata()
	g.epoch = grouprecord.ConsumerGroup{Epoch: roster.Generation, MetadataHash: g.metadata.hash}
	g.write(&s, grouprecord.ConsumerGroupType, "", g.epoch)

	partitions, complete := g.divide(assigned, claimed)
	g.unbalanced = rebalancing || !complete
	for i, m := range members {
		g.setTarget(&s, m, partitions[i])
	}
	g.setTargetEpoch(&s, 0)
	for _, m := range members {
		g.setCurrent(&s, m, grouprecord.Current{
			Epoch: roster.Generation, PreviousEpoch: roster.Generation,
			Assigned: m.target, AssignedAt: allAssignedAt(m.target, roster.Generation),
		})
	}
	return g, s.records, nil
}

const malformedProtocol = "the embedded consumer protocol is malformed."

func (g *Group) cannotUpgrade(why string) error {
	return kafkaerr.New(kerr.GroupIDNotFound, "Cannot upgrade classic group %s to consumer group because %s", g.id, why)
}

// importInfo returns the info of a member of a classic group, and its subscription for the group's protocol.
func (g *Group) importInfo(
	in *group.Member, protocol string,
) (grouprecord.ConsumerMember, *kmsg.ConsumerMemberMetadata, error) {
	if len(in.ID) > grouprecord.MaxNameLength {
		return grouprecord.ConsumerMember{}, nil, g.cannotUpgrade("a member id is too long. Use a shorter client.id.")
	}
	var metadata []byte
	for i, p := range in.Protocols {
		if i == 0 || p.Name == protocol { // before the first generation, no protocol has been chosen
			metadata = p.Metadata
		}
	}
	subscription, ok := parseSubscription(metadata)
	if !ok {
		return grouprecord.ConsumerMember{}, nil, g.cannotUpgrade(malformedProtocol)
	}
	return grouprecord.ConsumerMember{
		InstanceID:             nullable(in.InstanceID),
		RackID:                 nullable(text(subscription.Rack)),
		ClientID:               in.ClientID,
		ClientHost:             in.Host,
		Topics:                 topicSet(subscription.Topics),
		Regex:                  new(""),
		RebalanceTimeoutMillis: int32(in.RebalanceTimeout.Milliseconds()),
		Classic:                newClassicMember(int32(in.SessionTimeout.Milliseconds()), in.Protocols),
	}, subscription, nil
}

func (g *Group) importAssignment(b []byte) (assignor.Assignment, error) {
	if len(b) == 0 {
		return nil, nil
	}
	var in kmsg.ConsumerMemberAssignment
	if err := in.ReadFrom(b); err != nil || in.Version < 0 {
		return nil, g.cannotUpgrade(malformedProtocol)
	}
	if len(in.UserData) > 0 {
		return nil, g.cannotUpgrade("an unsupported custom assignor is in use. Please refer to the documentation or " +
			"switch to a default assignor before re-attempting the upgrade.")
	}
	var list []assignor.TopicPartitions
	for _, assigned := range in.Topics {
		if t := g.env.Topic(assigned.Topic); t != nil {
			list = append(list, assignor.TopicPartitions{Topic: t.ID, Partitions: assigned.Partitions})
		}
	}
	return assignor.NewAssignment(list), nil
}

func (o owned) assignment() assignor.Assignment {
	list := make([]assignor.TopicPartitions, len(o))
	for i, t := range o {
		list[i] = assignor.TopicPartitions{Topic: t.TopicID, Partitions: t.Partitions}
	}
	return assignor.NewAssignment(list)
}

// divide gives each partition of a classic group at most one owner: the member that was assigned it or, failing that,
// one that claimed it in its last JoinGroup. A cooperative member keeps reading such a partition until it has revoked
// it. divide also reports whether the assignments alone cover all subscribed partitions.
func (g *Group) divide(assigned, claimed []assignor.Assignment) (partitions []assignor.Assignment, complete bool) {
	taken := make(map[assignor.Partition]bool)
	take := func(p assignor.Partition) bool {
		free := !taken[p]
		taken[p] = true
		return free
	}
	for _, a := range assigned {
		partitions = append(partitions, a.Filter(take))
	}
	complete = true
	for _, t := range g.metadata.byID {
		for index := range t.Partitions {
			complete = complete && taken[assignor.Partition{Topic: t.ID, Index: index}]
		}
	}
	for i, a := range claimed {
		partitions[i] = partitions[i].Union(a.Filter(take))
	}
	return partitions, complete
}

// ToClassic returns the group as a classic one, if it has members, all of them are classic, the migration policy allows
// it and they fit in one record. rebalance says that the classic group must rebalance, because the members' partitions
// are not final. The group itself does not change.
func (g *Group) ToClassic() (roster group.Roster, rebalance, ok bool) {
	if g.classic == 0 || g.classic < g.members.Len() || !g.env.Settings().Downgrade ||
		g.classicBytes() > maxValueBytes {
		return roster, false, false
	}
	members := g.members.Sorted()
	// The group epoch may be ahead of every member, which would cost them their partitions with ILLEGAL_GENERATION.
	roster.Generation = g.target.Epoch
	for _, p := range members[0].info.Classic.Protocols {
		if g.protocols[p.Name] == g.classic {
			roster.Protocol = p.Name
			break
		}
	}
	for _, m := range members {
		out := group.Member{
			ID: m.id, InstanceID: m.instance(), ClientID: m.info.ClientID, Host: m.info.ClientHost,
			SessionTimeout:   millis(m.info.Classic.SessionTimeoutMillis),
			RebalanceTimeout: millis(m.info.RebalanceTimeoutMillis),
			Assignment:       g.encodeAssignment(m.partitions(), m.protocol().Metadata),
		}
		for _, p := range m.info.Classic.Protocols {
			out.Protocols = append(out.Protocols, kmsg.JoinGroupRequestProtocol{Name: p.Name, Metadata: p.Metadata})
		}
		roster.Members = append(roster.Members, out)
	}
	disagree := slices.ContainsFunc(members, func(m *member) bool { return m.protocol().Name != roster.Protocol })
	return roster, disagree || g.State() != Stable, true
}

// classicBytes estimates what the members, all of them classic, have sent for the record of a classic group.
func (g *Group) classicBytes() (size int) {
	for _, m := range g.members.ByID {
		size += len(m.instance()) + len(m.info.ClientID)
		for _, p := range m.info.Classic.Protocols {
			size += len(p.Metadata)
		}
	}
	return size
}
