package raw

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// shareRecords is the default of max.poll.records, which Java's share consumer sends as MaxRecords and BatchSize.
const shareRecords = 500

// ShareMember is a member of a share group (KIP-932) with one topic. It accepts every record without decoding it.
type ShareMember struct {
	Conn             *Conn
	Group, ID, Topic string

	// Epoch is the member's epoch, and Partitions is its assignment.
	Epoch      int32
	Partitions []int32

	topicID  [16]byte
	session  int32                                  // the epoch of the next ShareFetch
	accepted []kmsg.ShareFetchRequestTopicPartition // what the next ShareFetch acknowledges
	pending  int64                                  // the number of records in accepted
}

// Heartbeat joins the group or stays in it.
func (m *ShareMember) Heartbeat() error { return m.heartbeat(m.Epoch) }

func (m *ShareMember) heartbeat(epoch int32) error {
	req := kmsg.NewPtrShareGroupHeartbeatRequest()
	req.Version, req.GroupID, req.MemberID, req.MemberEpoch = 1, m.Group, m.ID, epoch
	if epoch == 0 {
		req.SubscribedTopicNames = []string{m.Topic}
	}
	r, err := m.Conn.Do(req)
	if err != nil {
		return err
	}
	resp := r.(*kmsg.ShareGroupHeartbeatResponse)
	if m.Epoch = resp.MemberEpoch; resp.Assignment != nil {
		m.Partitions = nil
		for _, t := range resp.Assignment.TopicPartitions {
			m.topicID, m.Partitions = t.TopicID, t.Partitions
		}
	}
	return refusal("heartbeat of "+m.ID, resp.ErrorCode, resp.ErrorMessage)
}

// Fetch accepts the records of the last fetch and acquires more. It returns how many the broker confirmed as accepted.
func (m *ShareMember) Fetch() (int64, error) {
	if m.session == 0 {
		for _, p := range m.Partitions {
			m.accepted = append(m.accepted, kmsg.ShareFetchRequestTopicPartition{Partition: p})
		}
	}
	return m.fetch(m.session)
}

// Leave closes the session, with the last acknowledgements, and leaves the group.
func (m *ShareMember) Leave() (err error) {
	if m.session > 0 {
		_, err = m.fetch(-1)
	}
	return errors.Join(err, m.heartbeat(-1))
}

func (m *ShareMember) fetch(session int32) (int64, error) {
	req := kmsg.NewPtrShareFetchRequest()
	req.Version, req.GroupID, req.MemberID, req.ShareSessionEpoch = 2, &m.Group, &m.ID, session
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes = 500, 1, 50<<20
	req.MaxRecords, req.BatchSize = shareRecords, shareRecords
	if len(m.accepted) > 0 {
		req.Topics = []kmsg.ShareFetchRequestTopic{{TopicID: m.topicID, Partitions: m.accepted}}
	}
	r, err := m.Conn.Do(req)
	if err != nil {
		return 0, err
	}
	resp, confirmed := r.(*kmsg.ShareFetchResponse), m.pending
	m.session, m.accepted, m.pending = session+1, nil, 0
	err = refusal("share fetch", resp.ErrorCode, resp.ErrorMessage)
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			err = errors.Join(err, refusal("share fetch of a partition", p.ErrorCode, p.ErrorMessage),
				refusal("acknowledgement", p.AcknowledgeErrorCode, p.AcknowledgeErrorMessage))
			m.accept(p)
		}
	}
	return confirmed, err
}

func (m *ShareMember) accept(p kmsg.ShareFetchResponseTopicPartition) {
	const accept = 1
	var batches []kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch
	for _, r := range p.AcquiredRecords {
		batches = append(batches, kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{
			FirstOffset: r.FirstOffset, LastOffset: r.LastOffset, AcknowledgeTypes: []int8{accept},
		})
		m.pending += r.LastOffset - r.FirstOffset + 1
	}
	if len(batches) > 0 {
		m.accepted = append(m.accepted,
			kmsg.ShareFetchRequestTopicPartition{Partition: p.Partition, AcknowledgementBatches: batches})
	}
}
