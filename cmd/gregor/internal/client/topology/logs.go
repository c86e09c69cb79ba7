package topology

import (
	"context"
	"encoding/binary"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/admin"
	"gregor/internal/protocol"
	"gregor/internal/protocol/placement"
)

// Log is the end of a replica's log. What its broker does not tell is nil.
type Log struct {
	Broker int32 `json:"broker"`
	// LastEpoch is the leader epoch of the last record.
	LastEpoch     *int32 `json:"last_epoch"`
	End           *int64 `json:"end_offset"`
	HighWatermark *int64 `json:"high_watermark"`
}

// Logs returns the logs of the running replicas of partitions, in the order of their assignments.
func (c *Cluster) Logs(ctx context.Context, s *admin.Session, partitions []Partition) map[placement.ID][]Log {
	logs := map[placement.ID][]Log{}
	for _, p := range partitions {
		for _, id := range p.Replicas {
			if c.IsUp(id) {
				logs[p.ID] = append(logs[p.ID], Log{Broker: id})
			}
		}
	}
	ctx, cancel := s.BestEffort(ctx)
	defer cancel()
	var mu sync.Mutex
	c.askBrokers(func(b *Broker) {
		req := logsRequest(b.ID, partitions)
		if len(req.Topics) == 0 {
			return
		}
		resp, err := req.RequestWith(ctx, s.Client.Broker(int(b.ID)))
		if err != nil {
			return
		}
		mu.Lock()
		defer mu.Unlock()
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				all := logs[placement.ID{Topic: t.Topic, Partition: p.Partition}]
				i := slices.IndexFunc(all, func(l Log) bool { return l.Broker == b.ID })
				if i < 0 || p.ErrorCode != 0 || p.Offset < 0 {
					continue
				}
				all[i].End = &p.Offset
				if value := protocol.Tagged(&p.UnknownTags, protocol.LogEndTag); len(value) == 8 {
					all[i].HighWatermark = new(int64(binary.BigEndian.Uint64(value)))
					if p.LeaderEpoch >= -1 { // logs from before Kafka 0.11 have no epochs
						all[i].LastEpoch = &p.LeaderEpoch
					}
				}
			}
		}
	})
	return logs
}

// logsRequest is the request that the controller sends before an election; see broker/internal/replication/logend.
func logsRequest(broker int32, partitions []Partition) *kmsg.ListOffsetsRequest {
	const debuggerID, latest = -2, -1
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID = debuggerID
	req.UnknownTags.Set(protocol.LogEndTag, []byte{0})
	for _, p := range partitions {
		if !slices.Contains(p.Replicas, broker) {
			continue
		}
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != p.Topic {
			req.Topics = append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: p.Topic})
		}
		asked, topic := kmsg.NewListOffsetsRequestTopicPartition(), &req.Topics[len(req.Topics)-1]
		asked.Partition, asked.Timestamp = p.ID.Partition, latest
		topic.Partitions = append(topic.Partitions, asked)
	}
	return req
}
