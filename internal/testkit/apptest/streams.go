package apptest

import (
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// streamsMember is the only member of the streams group. franz-go has the requests of that protocol, but no client.
type streamsMember struct {
	*process
	client      *kgo.Client
	coordinator *kgo.Broker
	next        *kmsg.StreamsGroupHeartbeatRequest
}

// runStreams reads the orders as a Kafka Streams application without state does.
func (p *process) runStreams() error {
	byName := kgo.MaxVersions(versionsUpTo(kmsg.OffsetCommit, 9)) // later versions name topics by id
	m := streamsMember{process: p, client: p.newClient(StreamsGroup, byName)}
	defer m.client.Close()
	if err := m.join(); err != nil {
		return err
	}
	for p.working.Err() == nil {
		orders := p.poll(StreamsGroup, m.client)
		p.history.receive(StreamsGroup, orders)
		if err := m.heartbeat(); err != nil {
			return err
		}
		if err := m.commit(orders); err != nil {
			return err
		}
		p.history.noteAll(finished(StreamsGroup), orders)
	}
	m.next.MemberEpoch = -1 // leaves the group
	return m.heartbeat()
}

// join waits for the tasks, and begins to read at the group's offsets.
func (m *streamsMember) join() error {
	found := kadm.NewClient(m.client).FindGroupCoordinators(m.alive, StreamsGroup)[StreamsGroup]
	if found.Err != nil {
		return found.Err
	}
	m.coordinator = m.client.Broker(int(found.NodeID))
	none := []kmsg.TaskIDs{}
	m.next = &kmsg.StreamsGroupHeartbeatRequest{
		Group: StreamsGroup, MemberID: "member", ProcessID: new("process"),
		RebalanceTimeoutMillis: int32(sessionTimeout.Milliseconds()),
		ActiveTasks:            none, StandbyTasks: none, WarmupTasks: none,
		Topology: &kmsg.StreamsGroupHeartbeatRequestTopology{
			Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
				{SubtopologyID: "0", SourceTopics: []string{Orders}},
			},
		},
	}
	err := m.heartbeat()
	for err == nil && len(m.next.ActiveTasks) == 0 && sleep(m.working, m.options.Pace) {
		err = m.heartbeat()
	}
	if err != nil {
		return err
	}
	committed, err := committedOffsets(m.alive, m.client, StreamsGroup)
	if err != nil {
		return err
	}
	starts := map[int32]kgo.Offset{}
	for _, tasks := range m.next.ActiveTasks {
		for _, i := range tasks.Partitions {
			starts[i] = kgo.NewOffset().At(committed[i].At)
		}
	}
	m.client.AddConsumePartitions(map[string]map[int32]kgo.Offset{Orders: starts})
	return nil
}

func (m *streamsMember) heartbeat() error {
	resp, err := m.next.RequestWith(m.alive, m.coordinator)
	if err != nil {
		return err
	}
	m.next.MemberEpoch, m.next.Topology = resp.MemberEpoch, nil
	if resp.ActiveTasks != nil {
		m.next.ActiveTasks = resp.ActiveTasks
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}

func (m *streamsMember) commit(orders []*kgo.Record) error {
	ends := map[int32]int64{}
	for _, r := range orders {
		ends[r.Partition] = r.Offset + 1
	}
	for i, end := range ends {
		req := kmsg.NewPtrOffsetCommitRequest()
		req.Group, req.MemberID, req.Generation = StreamsGroup, m.next.MemberID, m.next.MemberEpoch
		req.Topics = []kmsg.OffsetCommitRequestTopic{{
			Topic: Orders, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: i, Offset: end, LeaderEpoch: -1}},
		}}
		resp, err := req.RequestWith(m.alive, m.client)
		if err != nil {
			return err
		}
		if err := kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode); err != nil {
			return err
		}
	}
	return nil
}
