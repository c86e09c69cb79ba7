package promises

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// listing collects what a broker serves, one fact a line. It prints single fields, never a library's structs, so that
// an upgrade of the client library leaves the text as it was recorded.
type listing struct {
	*client
	lines []string
}

// served returns all stored state that a client can see, as sorted lines.
func (c *client) served() []string {
	l := listing{client: c}
	l.topics()
	l.groups()
	l.transactions()
	l.users()
	l.settings(kmsg.ConfigResourceTypeBroker, "broker", "")
	l.settings(kmsg.ConfigResourceTypeBroker, "broker", strconv.Itoa(brokerID))
	l.settings(kmsg.ConfigResourceTypeGroupConfig, "group", "billing")
	l.settings(kmsg.ConfigResourceTypeClientMetrics, "client-metrics", "latency")
	slices.Sort(l.lines)
	return l.lines
}

func (l *listing) add(format string, args ...any) {
	l.lines = append(l.lines, fmt.Sprintf(format, args...))
}

func (l *listing) topics() {
	metadata := l.metadata()
	l.add("cluster %s broker=%d", *metadata.ClusterID, metadata.Brokers[0].NodeID)
	for _, topic := range metadata.Topics {
		name := *topic.Topic
		l.add("topic %s id=%x internal=%t", name, topic.TopicID[:], topic.IsInternal)
		l.settings(kmsg.ConfigResourceTypeTopic, "topic", name)
		for _, described := range topic.Partitions {
			p := partition{name, topic.TopicID, described.Partition}
			l.add("partition %s-%d replicas=%d start=%d stable=%d end=%d", name, p.index, described.Replicas,
				l.offsetAt(p, earliest, readUncommitted), l.offsetAt(p, latest, readCommitted),
				l.offsetAt(p, latest, readUncommitted))
			l.records(p)
		}
	}
	var first kadm.OffsetForLeaderEpochRequest
	first.Add("orders", 0, 0)
	ends, err := l.admin.OffsetForLeaderEpoch(l.t.Context(), first)
	check(l.t, errors.Join(err, ends["orders"][0].Err))
	l.add("leader-epoch orders-0 0 end=%d", ends["orders"][0].EndOffset)
}

func (l *listing) records(p partition) {
	for _, r := range l.read(p, readUncommitted) {
		line := fmt.Sprintf("record %s-%d %03d key=%s value=%s codec=%d",
			p.topic, p.index, r.Offset, quote(r.Key), quote(r.Value), r.Attrs.CompressionType())
		for _, h := range r.Headers {
			line += fmt.Sprintf(" header:%s=%s", h.Key, quote(h.Value))
		}
		if at := r.Timestamp.UnixMilli(); r.Attrs.TimestampType() >= 0 { // message format 0 has no timestamps
			line += fmt.Sprintf(" time=%d/%d first-at-time=%d",
				at, r.Attrs.TimestampType(), l.offsetAt(p, at, readUncommitted))
		}
		l.add("%s epoch=%d producer=%d/%d", line, r.LeaderEpoch, r.ProducerID, r.ProducerEpoch)
	}
	var visible []int64
	for _, r := range l.read(p, readCommitted) {
		visible = append(visible, r.Offset)
	}
	l.add("read-committed %s-%d %d", p.topic, p.index, visible)
}

func quote(b []byte) string {
	if b == nil {
		return "null"
	}
	return strconv.QuoteToASCII(string(b))
}

// settings lists the values that come from stored settings. TestSettings covers the defaults.
func (l *listing) settings(typ kmsg.ConfigResourceType, kind, name string) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: typ, ResourceName: name}}
	resp, err := req.RequestWith(l.t.Context(), l.kafka)
	check(l.t, err)
	l.ok(resp.Resources[0].ErrorCode)
	for _, c := range resp.Resources[0].Configs {
		stored := c.Source != kmsg.ConfigSourceDefaultConfig && c.Source != kmsg.ConfigSourceStaticBrokerConfig
		if stored && c.Value != nil {
			l.add("setting %s %q %s=%s source=%d", kind, name, c.Name, *c.Value, c.Source)
		}
	}
}

func (l *listing) groups() {
	groups, err := l.admin.ListGroups(l.t.Context())
	check(l.t, err)
	req := kmsg.DescribeGroupsRequest{Groups: groups.Groups()}
	resp, err := req.RequestWith(l.t.Context(), l.kafka)
	check(l.t, err)
	for _, g := range resp.Groups {
		l.ok(g.ErrorCode)
		l.add("group %s %s type=%q protocol=%q", g.Group, g.State, g.ProtocolType, g.Protocol)
		for _, m := range g.Members {
			l.add("group %s member=%s client=%s subscription=%x assignment=%x",
				g.Group, m.MemberID, m.ClientID, m.ProtocolMetadata, m.MemberAssignment)
		}
		for _, o := range l.committed(g.Group).Sorted() {
			l.add("offset %s %s-%d %d epoch=%d %+q", g.Group, o.Topic, o.Partition, o.At, o.LeaderEpoch, o.Metadata)
		}
	}
}

func (l *listing) transactions() {
	listed, err := l.admin.ListTransactions(l.t.Context(), nil, nil)
	check(l.t, err)
	for id := range listed {
		d := l.transaction(id)
		l.add("transaction %s %s producer=%d/%d timeout=%d started=%d",
			id, d.State, d.ProducerID, d.ProducerEpoch, d.TimeoutMillis, d.StartTimestamp)
		d.Topics.Each(func(topic string, index int32) { l.add("transaction %s partition=%s-%d", id, topic, index) })
	}
	described, err := l.admin.DescribeProducers(l.t.Context(), kadm.TopicsSet{"idempotent": {0: {}}, "ledger": {0: {}}})
	check(l.t, err)
	for _, p := range described.SortedProducers() {
		if p.LastTimestamp == future { // the others ended with a marker, so they expire by the wall clock
			l.add("producer %s %d/%d sequence=%d transaction-start=%d",
				p.Topic, p.ProducerID, p.ProducerEpoch, p.LastSequence, p.CurrentTxnStartOffset)
		}
	}
}

func (l *listing) users() {
	quotas, err := l.admin.DescribeClientQuotas(l.t.Context(), false, nil)
	check(l.t, err)
	for _, q := range quotas {
		var entity []string
		for _, e := range q.Entity {
			name := "<default>"
			if e.Name != nil {
				name = strconv.Quote(*e.Name)
			}
			entity = append(entity, e.Type+"="+name)
		}
		slices.Sort(entity)
		for _, v := range q.Values {
			l.add("quota %s %s=%g", entity, v.Key, v.Value)
		}
	}
	users, err := l.admin.DescribeUserSCRAMs(l.t.Context())
	check(l.t, errors.Join(err, users.Error()))
	for name, user := range users {
		for _, credential := range user.CredInfos {
			l.add("scram %s mechanism=%d iterations=%d", name, credential.Mechanism, credential.Iterations)
		}
	}
}

// without returns the lines that are not in others.
func without(lines, others []string) []string {
	return slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return slices.Contains(others, line) })
}

func requireEqual(t *testing.T, what string, got, want []string) {
	t.Helper()
	if slices.Equal(got, want) {
		return
	}
	for _, line := range without(want, got) {
		t.Errorf("missing:    %s", line)
	}
	for _, line := range without(got, want) {
		t.Errorf("unexpected: %s", line)
	}
	t.Fatalf("%s differs: got %d lines, want %d", what, len(got), len(want))
}
