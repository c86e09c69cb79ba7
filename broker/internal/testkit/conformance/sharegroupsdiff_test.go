package conformance_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
)

const shareGroupsFolder = "testdata/sharegroups"

func shareGroupScripts() []groupScript {
	return []groupScript{
		{"membership", playShareMembership},
		{"heartbeats", playInvalidShareHeartbeats},
		{"kinds", playOtherKindsOfGroups},
		{"sessions", playShareSessions},
		{"fetch", playShareFetch},
		{"nobytes", playShareFetchWithoutBytes},
		{"reset", playShareOffsetReset},
		{"window", playRecordLockLimit},
		{"isolation", playShareIsolation},
		{"acknowledge", playAcknowledgements},
		{"ranges", playBadAcknowledgements},
		{"locks", playLocks},
		{"deliveries", playDeliveryLimit},
		{"deadletters", playDeadLetters},
		{"progress", playShareOffsetAdmin},
		{"state", playShareState},
	}
}

// TestShareGroupsAsKafka compares the responses to share groups with those of the newest Kafka.
func TestShareGroupsAsKafka(t *testing.T) {
	compareGroupScripts(t, shareGroupsFolder, shareGroupScripts())
}

func TestRecordShareGroups(t *testing.T) {
	recordGroupScripts(t, shareGroupsFolder, shareGroupScripts())
}

type (
	shareHeartbeat         = kmsg.ShareGroupHeartbeatRequest
	shareHeartbeatResponse = kmsg.ShareGroupHeartbeatResponse
	shareFetch             = kmsg.ShareFetchRequest
	shareFetchOption       = func(*shareFetch)
	acknowledgement        = kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch
)

// The types of acknowledgements.
const (
	ackGap int8 = iota
	ackAccept
	ackRelease
	ackReject
	ackRenew
)

const fromEarliest = "share.auto.offset.reset=earliest"

func ack(first, last int64, types ...int8) acknowledgement {
	return acknowledgement{FirstOffset: first, LastOffset: last, AcknowledgeTypes: types}
}

// shareMember is a member of a share group, with a connection of its own for its share session.
type shareMember struct {
	s            *scriptRun
	c            *kafkatest.Client
	group, id    string
	topic        scriptTopic
	version      int16 // of ShareFetch and ShareAcknowledge
	epoch        int32
	sessionEpoch int32 // of the next request
	// assignedAtJoin has the topics of the last heartbeat, if that was a join and has got partitions.
	assignedAtJoin []scriptTopic
}

func (s *scriptRun) shareMember(group, id string, topic scriptTopic) *shareMember {
	return &shareMember{s: s, c: kafkatest.Dial(s.t, s.addr), group: group, id: id, topic: topic, version: 2}
}

// worker returns a member that has been assigned the topic. Its heartbeats are not noted.
func (s *scriptRun) worker(group, id string, topic scriptTopic) *shareMember {
	s.t.Helper()
	m := s.shareMember(group, id, topic)
	waittest.For(s.t, func() bool {
		resp := kafkatest.Do[*shareHeartbeatResponse](m.c, 1, m.heartbeat(m.epoch, topic))
		s.mustSucceed("joining", resp.ErrorCode)
		m.epoch = resp.MemberEpoch
		return resp.Assignment != nil && len(resp.Assignment.TopicPartitions) > 0
	})
	return m
}

func (m *shareMember) heartbeat(epoch int32, topics ...scriptTopic) *shareHeartbeat {
	r := &shareHeartbeat{GroupID: m.group, MemberID: m.id, MemberEpoch: epoch}
	if len(topics) > 0 {
		r.SubscribedTopicNames = topicNames(topics)
	}
	return r
}

func (m *shareMember) beat(name string, epoch int32, topics ...scriptTopic) {
	m.s.t.Helper()
	if resp := m.s.ask(name, 1, m.heartbeat(epoch, topics...)).(*shareHeartbeatResponse); resp.ErrorCode == 0 {
		m.epoch, m.assignedAtJoin = resp.MemberEpoch, nil
		if epoch == 0 && resp.Assignment != nil && len(resp.Assignment.TopicPartitions) > 0 {
			m.assignedAtJoin = topics
		}
	}
}

// awaitPartitions sends heartbeats until the member is assigned that many partitions.
func (m *shareMember) awaitPartitions(name string, count int) {
	m.s.t.Helper()
	r := m.heartbeat(m.epoch, m.assignedAtJoin...) // only a full request is told its partitions again
	askUntil(m.s, name, 1, r, func(resp *shareHeartbeatResponse) bool {
		m.epoch, r.MemberEpoch = resp.MemberEpoch, resp.MemberEpoch
		if resp.Assignment == nil {
			return resp.ErrorCode != 0
		}
		assigned := 0
		for _, topic := range resp.Assignment.TopicPartitions {
			assigned += len(topic.Partitions)
		}
		return assigned == count
	})
}

func (s *scriptRun) describeShareGroups(name string, groups ...string) {
	s.t.Helper()
	s.ask(name, 1, &kmsg.ShareGroupDescribeRequest{GroupIDs: groups})
}

// expectingNothing keeps a fetch from waiting for records.
func expectingNothing(r *shareFetch) { r.MaxWaitMillis = 0 }

func atMost(records int32) shareFetchOption {
	return func(r *shareFetch) { r.MaxRecords, r.BatchSize = records, records }
}

func exactly(records int32) shareFetchOption {
	return func(r *shareFetch) { r.MaxRecords, r.BatchSize, r.ShareAcquireMode = records, records, 1 }
}

func atSessionEpoch(epoch int32) shareFetchOption {
	return func(r *shareFetch) { r.ShareSessionEpoch = epoch }
}

func withoutTopics(r *shareFetch) { r.Topics = nil }

func fromPartitions(topic scriptTopic, partitions ...int32) shareFetchOption {
	return func(r *shareFetch) {
		r.Topics = []kmsg.ShareFetchRequestTopic{{TopicID: topic.id}}
		for _, p := range partitions {
			r.Topics[0].Partitions = append(r.Topics[0].Partitions, kmsg.ShareFetchRequestTopicPartition{Partition: p})
		}
	}
}

func acknowledging(batches ...acknowledgement) shareFetchOption {
	return func(r *shareFetch) {
		p := &r.Topics[0].Partitions[0]
		for _, b := range batches {
			p.AcknowledgementBatches = append(p.AcknowledgementBatches,
				kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch(b))
		}
	}
}

// fetchRequest is the next request of the session, for partition 0. It waits for records as long as it takes.
func (m *shareMember) fetchRequest(options ...shareFetchOption) *shareFetch {
	r := kmsg.NewPtrShareFetchRequest()
	r.GroupID, r.MemberID, r.ShareSessionEpoch = new(m.group), new(m.id), m.sessionEpoch
	r.MaxWaitMillis, r.MinBytes, r.MaxBytes, r.MaxRecords, r.BatchSize = 20_000, 1, 1<<20, 500, 500
	fromPartitions(m.topic, 0)(r)
	for _, option := range options {
		option(r)
	}
	return r
}

func (m *shareMember) sendFetch(options ...shareFetchOption) *kmsg.ShareFetchResponse {
	m.s.t.Helper()
	r := m.fetchRequest(options...)
	resp := kafkatest.Do[*kmsg.ShareFetchResponse](m.c, m.version, r)
	if resp.ErrorCode == 0 {
		m.sessionEpoch = r.ShareSessionEpoch + 1
	}
	return resp
}

func (m *shareMember) fetch(name string, options ...shareFetchOption) {
	m.s.t.Helper()
	m.s.note(name, m.sendFetch(options...))
}

// acquiredIn returns the ranges that a response has for its first partition.
func acquiredIn(resp *kmsg.ShareFetchResponse) []kmsg.ShareFetchResponseTopicPartitionAcquiredRecord {
	if len(resp.Topics) == 0 || len(resp.Topics[0].Partitions) == 0 {
		return nil
	}
	return resp.Topics[0].Partitions[0].AcquiredRecords
}

// awaitRecords repeats a fetch until it acquires records. Kafka answers at once if all that it has read is taken.
func (m *shareMember) awaitRecords(name string, options ...shareFetchOption) (first, last int64) {
	m.s.t.Helper()
	var resp *kmsg.ShareFetchResponse
	waittest.For(m.s.t, func() bool {
		resp = m.sendFetch(append(options, func(r *shareFetch) { r.MaxWaitMillis = 100 })...)
		m.s.mustSucceed(name, resp.ErrorCode)
		return len(acquiredIn(resp)) > 0
	})
	m.s.note(name, resp)
	acquired := acquiredIn(resp)
	return acquired[0].FirstOffset, acquired[len(acquired)-1].LastOffset
}

func (m *shareMember) acknowledgeRequest(batches ...acknowledgement) *kmsg.ShareAcknowledgeRequest {
	r := kmsg.NewPtrShareAcknowledgeRequest()
	r.GroupID, r.MemberID, r.ShareSessionEpoch = new(m.group), new(m.id), m.sessionEpoch
	if len(batches) > 0 {
		r.Topics = []kmsg.ShareAcknowledgeRequestTopic{{
			TopicID:    m.topic.id,
			Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{{AcknowledgementBatches: batches}},
		}}
	}
	return r
}

func (m *shareMember) sendAcknowledge(name string, r *kmsg.ShareAcknowledgeRequest) {
	m.s.t.Helper()
	resp := kafkatest.Do[*kmsg.ShareAcknowledgeResponse](m.c, m.version, r)
	if resp.ErrorCode == 0 {
		m.sessionEpoch = r.ShareSessionEpoch + 1
	}
	m.s.note(name, resp)
}

func (m *shareMember) acknowledge(name string, batches ...acknowledgement) {
	m.s.t.Helper()
	m.sendAcknowledge(name, m.acknowledgeRequest(batches...))
}

func (m *shareMember) renew(name string, batches ...acknowledgement) {
	m.s.t.Helper()
	r := m.acknowledgeRequest(batches...)
	r.IsRenewAck = true
	m.sendAcknowledge(name, r)
}

func (m *shareMember) closeSession(name string, batches ...acknowledgement) {
	m.s.t.Helper()
	r := m.acknowledgeRequest(batches...)
	r.ShareSessionEpoch = -1
	m.sendAcknowledge(name, r)
}

func shareOffsetsRequest(group string, topic scriptTopic, partitions ...int32) *kmsg.DescribeShareGroupOffsetsRequest {
	return &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{
		GroupID: group,
		Topics:  []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{{Topic: topic.name, Partitions: partitions}},
	}}}
}

// progress notes the start offset and the lag of partition 0.
func (m *shareMember) progress(name string) {
	m.s.t.Helper()
	m.s.ask(name, 1, shareOffsetsRequest(m.group, m.topic, 0))
}

// awaitNoLag is progress for a change that is stored after its response.
func (m *shareMember) awaitNoLag(name string) {
	m.s.t.Helper()
	askUntil(m.s, name, 1, shareOffsetsRequest(m.group, m.topic, 0),
		func(resp *kmsg.DescribeShareGroupOffsetsResponse) bool {
			return resp.Groups[0].Topics[0].Partitions[0].Lag == 0
		})
}
