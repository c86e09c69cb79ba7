package raw

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ConsumerMember is a member of a consumer group (KIP-848) that takes and gives up partitions without delay.
type ConsumerMember struct {
	Conn      *Conn
	Group, ID string
	Topics    []string

	// Epoch and Owned are the member's epoch and the number of its partitions.
	Epoch int32
	Owned int
}

// Heartbeat joins the group or stays in it, and acknowledges any new assignment at once, as Kafka's clients do. It
// returns the interval until the next one.
func (m *ConsumerMember) Heartbeat() (time.Duration, error) {
	req := m.request(m.Epoch)
	if m.Epoch == 0 {
		req.SubscribedTopicNames, req.RebalanceTimeoutMillis = m.Topics, 300_000
		req.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	}
	for {
		resp, err := m.send(req)
		if err != nil {
			return 0, err
		}
		m.Epoch = resp.MemberEpoch
		if resp.Assignment == nil {
			return time.Duration(resp.HeartbeatIntervalMillis) * time.Millisecond, nil
		}
		req, m.Owned = m.request(m.Epoch), 0
		req.Topics = make([]kmsg.ConsumerGroupHeartbeatRequestTopic, len(resp.Assignment.Topics))
		for i, t := range resp.Assignment.Topics {
			req.Topics[i].TopicID, req.Topics[i].Partitions = t.TopicID, t.Partitions
			m.Owned += len(t.Partitions)
		}
	}
}

// Leave leaves the group.
func (m *ConsumerMember) Leave() error {
	_, err := m.send(m.request(-1))
	return err
}

func (m *ConsumerMember) request(epoch int32) *kmsg.ConsumerGroupHeartbeatRequest {
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Version, req.Group, req.MemberID, req.MemberEpoch = 1, m.Group, m.ID, epoch
	return req
}

func (m *ConsumerMember) send(req kmsg.Request) (*kmsg.ConsumerGroupHeartbeatResponse, error) {
	r, err := m.Conn.Do(req)
	if err != nil {
		return nil, err
	}
	resp := r.(*kmsg.ConsumerGroupHeartbeatResponse)
	return resp, refusal("heartbeat of "+m.ID, resp.ErrorCode, resp.ErrorMessage)
}

// refusal returns the error of a response, or nil.
func refusal(what string, code int16, message *string) error {
	err := kerr.ErrorForCode(code)
	if err == nil {
		return nil
	}
	if message != nil {
		err = errors.Join(err, errors.New(*message))
	}
	return fmt.Errorf("%s: %w", what, err)
}
