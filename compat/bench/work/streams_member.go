package work

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/compat/bench/raw"
)

// streamsMember is an instance of a Streams application (KIP-1071) with one thread. It takes and gives up tasks
// without delay.
type streamsMember struct {
	Conn      *raw.Conn
	Group, ID string
	Topology  *kmsg.StreamsGroupHeartbeatRequestTopology

	epoch, endpointEpoch int32
	active               int
}

// Share returns the member's epoch and the number of its active tasks.
func (m *streamsMember) Share() (epoch int32, owned int) { return m.epoch, m.active }

// Heartbeat is like that of a raw.ConsumerMember.
func (m *streamsMember) Heartbeat() (time.Duration, error) {
	req := m.request(m.epoch)
	if m.epoch == 0 {
		none := []kmsg.TaskIDs{}
		req.Topology, req.ProcessID, req.RebalanceTimeoutMillis = m.Topology, &m.ID, 300_000
		req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = none, none, none
	}
	for {
		resp, err := m.send(req)
		if err != nil {
			return 0, err
		}
		m.epoch, m.endpointEpoch = resp.MemberEpoch, resp.EndpointInformationEpoch
		if resp.ActiveTasks == nil {
			return time.Duration(resp.HeartbeatIntervalMillis) * time.Millisecond, nil
		}
		req, m.active = m.request(m.epoch), 0
		req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = resp.ActiveTasks, resp.StandbyTasks, resp.WarmupTasks
		for _, subtopology := range resp.ActiveTasks {
			m.active += len(subtopology.Partitions)
		}
	}
}

// Leave leaves the group.
func (m *streamsMember) Leave() error {
	_, err := m.send(m.request(-1))
	return err
}

func (m *streamsMember) request(epoch int32) *kmsg.StreamsGroupHeartbeatRequest {
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	req.Version, req.Group, req.MemberID = 1, m.Group, m.ID
	req.MemberEpoch, req.EndpointInformationEpoch = epoch, m.endpointEpoch
	return req
}

func (m *streamsMember) send(req kmsg.Request) (*kmsg.StreamsGroupHeartbeatResponse, error) {
	r, err := m.Conn.Do(req)
	if err != nil {
		return nil, err
	}
	resp := r.(*kmsg.StreamsGroupHeartbeatResponse)
	return resp, kerr.ErrorForCode(resp.ErrorCode)
}
