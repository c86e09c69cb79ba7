package groupcoord

import (
	"context"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/lag"
	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/core/api"
)

// View is a locked group. It is valid only during the call that receives it, but what it returns may be kept.
type View struct{ m *machine }

// Member is what members of all kinds of group have in common.
type Member struct {
	ID, InstanceID string
	ClientID, Host string
	// Principal is zero until this broker has had a heartbeat of the member.
	Principal api.Principal
	// Assignment is empty in a classic group whose members are not consumers. Its partitions must not be modified.
	Assignment []Assigned
	// Unreadable says that the leader of a classic group has written the assignment in a form that is not known.
	Unreadable bool
	// Topics and Pattern are the subscription. They are empty in a streams group. Topics must not be modified.
	Topics  []string
	Pattern string
}

// Assigned is the partitions of one topic that a member has.
type Assigned struct {
	Topic      string
	Partitions []int32
}

// ViewAll calls visit for every loaded group. It returns the partitions of __consumer_offsets that this broker leads
// but cannot serve, each with the error that its clients get.
func (c *Coordinator) ViewAll(visit func(View)) (unavailable map[int32]*kerr.Error) {
	unavailable = make(map[int32]*kerr.Error)
	for _, p := range c.Shards() {
		if err := p.Err(); err != nil {
			unavailable[p.Partition.Index] = err
			continue
		}
		for _, s := range p.Slots() {
			s.Read(func(m *machine) { visit(View{m}) })
		}
	}
	return unavailable
}

// View calls visit for one group, or returns why it cannot. The id may be empty, as in OffsetCommit.
func (c *Coordinator) View(id string, visit func(View)) *kerr.Error {
	for {
		p, err := c.Find(id)
		switch {
		case err != nil:
			return err
		case p.Read(id, func(m *machine) { visit(View{m}) }):
			return nil
		case !p.Resigned(): // otherwise the group may have been unloaded just now
			return kerr.GroupIDNotFound
		}
	}
}

// ID returns the group's id.
func (v View) ID() string { return v.m.ID() }

// Summary returns the group's type, state and number of members.
func (v View) Summary() Summary { return v.m.summary() }

// Offsets yields the committed offsets. A share group has none.
func (v View) Offsets(yield func(group.Partition, group.Offset) bool) { v.m.AllCommitted(yield) }

// ShareKeys appends the partitions in which a share group has a start offset, for ReadShareOffsets.
func (v View) ShareKeys(keys []sharestate.Key) []sharestate.Key {
	if g := v.m.share(); g != nil {
		return g.appendKeys(keys)
	}
	return keys
}

// Members returns the members and the name of the assignor, which is empty while none is chosen.
func (v View) Members() (members []Member, assignor string) {
	switch m := v.m; {
	case m.classic != nil:
		members, assignor = classicMembers(m.classic.Describe())
	case m.consumer() != nil:
		members, assignor = consumerMembers(m.consumer().Describe())
	case m.share() != nil:
		members, assignor = shareMembers(m.share().Describe())
	case m.streams() != nil:
		members, assignor = streamsMembers(m.streams().Group)
	}
	for i := range members {
		members[i].Principal = v.m.principals[members[i].ID]
	}
	return members, assignor
}

func classicMembers(g kmsg.DescribeGroupsResponseGroup) (members []Member, assignor string) {
	for _, d := range g.Members {
		m := Member{ID: d.MemberID, ClientID: d.ClientID, Host: d.ClientHost}
		if d.InstanceID != nil {
			m.InstanceID = *d.InstanceID
		}
		if g.ProtocolType == "consumer" {
			assignment, ok := readAssignment(d.MemberAssignment)
			m.Assignment, m.Unreadable = assignment, !ok
			m.Topics = readSubscription(d.ProtocolMetadata)
		}
		members = append(members, m)
	}
	return members, g.Protocol
}

// readAssignment reads the partitions of a classic consumer. It ignores what follows them, because older clients leave
// out the user data.
func readAssignment(encoded []byte) (assignment []Assigned, ok bool) {
	if len(encoded) == 0 {
		return nil, true
	}
	b := kbin.Reader{Src: encoded}
	b.Int16() // the version
	for n := b.ArrayLen(); n > 0 && b.Ok(); n-- {
		a := Assigned{Topic: b.String()}
		for n := b.ArrayLen(); n > 0 && b.Ok(); n-- {
			a.Partitions = append(a.Partitions, b.Int32())
		}
		assignment = append(assignment, a)
	}
	if !b.Ok() {
		return nil, false
	}
	return assignment, true
}

// readSubscription returns the topics of a classic consumer, or nothing if they cannot be read.
func readSubscription(encoded []byte) (topics []string) {
	b := kbin.Reader{Src: encoded}
	b.Int16() // the version
	for n := b.ArrayLen(); n > 0 && b.Ok(); n-- {
		topics = append(topics, b.String())
	}
	if !b.Ok() {
		return nil
	}
	return topics
}

func consumerMembers(g consumerDescription) (members []Member, assignor string) {
	for _, d := range g.Members {
		m := Member{ID: d.MemberID, ClientID: d.ClientID, Host: d.ClientHost, Topics: d.SubscribedTopics}
		if d.InstanceID != nil {
			m.InstanceID = *d.InstanceID
		}
		if d.SubscribedTopicRegex != nil {
			m.Pattern = *d.SubscribedTopicRegex
		}
		for _, t := range d.Assignment.TopicPartitions {
			m.Assignment = append(m.Assignment, Assigned{t.Topic, t.Partitions})
		}
		members = append(members, m)
	}
	return members, g.AssignorName
}

func shareMembers(g shareDescription) (members []Member, assignor string) {
	for _, d := range g.Members {
		m := Member{ID: d.MemberID, ClientID: d.ClientID, Host: d.ClientHost, Topics: d.SubscribedTopicNames}
		for _, t := range d.Assignment.TopicPartitions {
			m.Assignment = append(m.Assignment, Assigned{t.Topic, t.Partitions})
		}
		members = append(members, m)
	}
	return members, g.Assignor
}

// ReadShareOffsets returns the offset of each key, or why it is not known. The offset is sharestate.Unset in a
// partition that was never fetched. The partition is nil if its topic has been deleted.
func (c *Coordinator) ReadShareOffsets(ctx context.Context, keys []sharestate.Key) ([]ShareOffset, []*kerr.Error) {
	if len(keys) == 0 {
		return nil, nil
	}
	offsets, errs := make([]ShareOffset, len(keys)), make([]*kerr.Error, len(keys))
	for i, s := range c.config.ShareState.ReadSummary(ctx, keys) {
		at := lag.Position{Partition: c.partitionOf(keys[i]), Offset: s.StartOffset}
		offsets[i], errs[i] = ShareOffset{keys[i].Group, at, int64(max(s.DeliveryCompleteCount, 0))}, s.Err
	}
	return offsets, errs
}
