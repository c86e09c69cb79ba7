package consumergroup

import (
	"bytes"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/assignor"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
)

// This file reads and writes the subscriptions and assignments that classic consumers embed in their requests.

// consumerProtocol is the protocol type of classic consumers.
const consumerProtocol = "consumer"

// newestProtocolVersion is the newest version of subscriptions and assignments. Later ones can only add fields.
const newestProtocolVersion = 3

func newClassicMember(sessionMillis int32, protocols []kmsg.JoinGroupRequestProtocol) *grouprecord.ClassicMember {
	c := &grouprecord.ClassicMember{SessionTimeoutMillis: sessionMillis}
	for _, p := range protocols {
		protocol := grouprecord.ClassicProtocol{Name: strings.Clone(p.Name), Metadata: bytes.Clone(p.Metadata)}
		c.Protocols = append(c.Protocols, protocol)
	}
	return c
}

// protocol returns the first choice of a classic member, which is the one that it is told to use.
func (m *member) protocol() grouprecord.ClassicProtocol {
	if len(m.info.Classic.Protocols) == 0 {
		return grouprecord.ClassicProtocol{}
	}
	return m.info.Classic.Protocols[0]
}

// protocolNames returns the protocols of a classic member, each once.
func protocolNames(c *grouprecord.ClassicMember) []string {
	names := make([]string, len(c.Protocols))
	for i, p := range c.Protocols {
		names[i] = p.Name
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func protocolBytes(protocols []kmsg.JoinGroupRequestProtocol) int {
	size := 0
	for _, p := range protocols {
		size += len(p.Name) + len(p.Metadata) + 2 // and their lengths
	}
	return size
}

func parseSubscription(b []byte) (*kmsg.ConsumerMemberMetadata, bool) {
	subscription := new(kmsg.ConsumerMemberMetadata)
	err := subscription.ReadFrom(b)
	return subscription, err == nil && subscription.Version >= 0
}

// ownedIn returns the partitions that a subscription claims. Eager members have given up theirs before they join.
func (g *Group) ownedIn(subscription *kmsg.ConsumerMemberMetadata) owned {
	o := owned{}
	for _, claimed := range subscription.OwnedPartitions {
		if t := g.env.Topic(claimed.Topic); t != nil {
			o = append(o, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: t.ID, Partitions: claimed.Partitions})
		}
	}
	return o
}

// encodeAssignment encodes an assignment in the version of the member's subscription.
func (g *Group) encodeAssignment(a assignor.Assignment, subscription []byte) []byte {
	version := (&kbin.Reader{Src: subscription}).Int16()
	out := kmsg.ConsumerMemberAssignment{Version: min(max(version, 0), newestProtocolVersion)}
	for _, t := range g.describeAssignment(a).TopicPartitions {
		out.Topics = append(out.Topics, kmsg.ConsumerMemberAssignmentTopic{Topic: t.Topic, Partitions: t.Partitions})
	}
	return out.AppendTo(nil)
}
