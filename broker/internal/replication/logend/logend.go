package logend

import (
	"context"
	"encoding/binary"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/election"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/protocol"
	"gregor/log"
	"gregor/log/logdir"
	"gregor/wire"
)

const (
	debuggerID = -2
	latest     = -1
)

// Ends has the logs that one broker has described.
type Ends map[logdir.TopicPartition]election.LogEnd

// Local describes this broker's replicas of the partitions. It leaves out those that are offline.
func Local(catalog *replica.Catalog, partitions []logdir.TopicPartition) Ends {
	ends := make(Ends, len(partitions))
	for _, id := range partitions {
		if end, err := describe(catalog.ByName(id.Topic), id.Partition); err == nil {
			ends[id] = end
		}
	}
	return ends
}

func describe(t *replica.Topic, n int32) (election.LogEnd, error) {
	if t == nil || t.Partition(n) == nil {
		return election.LogEnd{}, kerr.UnknownTopicOrPartition
	}
	switch p := t.Partition(n); {
	case !p.IsLocal():
		return election.LogEnd{}, kerr.NotLeaderForPartition
	case p.Log == nil || p.Log.Err() != nil:
		return election.LogEnd{}, kerr.KafkaStorageError
	default:
		return election.LogEnd{HighWatermark: p.Log.HighWatermark(), Epoch: LastEpoch(p.Log), Offset: p.Log.EndOffset()}, nil
	}
}

// LastEpoch returns the leader epoch of the last record. An epoch in which this replica has led without writing does
// not make its log any better.
func LastEpoch(l *log.Log) int32 {
	epoch, ok := l.LatestEpoch()
	end := l.EndOffset()
	switch {
	case end == 0:
		return -1
	case !ok:
		return election.UnknownEpoch
	}
	for epoch > 0 && l.StartOffset() < end {
		earlier, earlierEnd, ok := l.EpochEnd(epoch - 1)
		if !ok || earlierEnd < end {
			break
		}
		epoch = earlier
	}
	return epoch
}

// Remote asks another broker. It leaves out the partitions that the broker cannot describe.
func Remote(ctx context.Context, client cluster.Client, broker int32, partitions []logdir.TopicPartition) (Ends, error) {
	byTopic := make(map[string][]kmsg.ListOffsetsRequestTopicPartition)
	for _, id := range partitions {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition, p.Timestamp = id.Partition, latest
		byTopic[id.Topic] = append(byTopic[id.Topic], p)
	}
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID = debuggerID
	req.UnknownTags.Set(protocol.LogEndTag, []byte{0})
	for name, list := range byTopic {
		req.Topics = append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: name, Partitions: list})
	}
	resp, err := client.Request(ctx, broker, req)
	if err != nil {
		return nil, err
	}
	ends := make(Ends, len(partitions))
	for _, t := range resp.(*kmsg.ListOffsetsResponse).Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode != 0 || p.Offset < 0 {
				continue
			}
			end := election.LogEnd{Epoch: election.UnknownEpoch, Offset: p.Offset}
			if value := protocol.Tagged(&p.UnknownTags, protocol.LogEndTag); len(value) == 8 {
				end.Epoch, end.HighWatermark = p.LeaderEpoch, int64(binary.BigEndian.Uint64(value))
			}
			ends[logdir.TopicPartition{Topic: t.Topic, Partition: p.Partition}] = end
		}
	}
	return ends, nil
}

// Serve returns routes with their ListOffsets extended to serve the requests of Remote.
func Serve(catalog *replica.Catalog, routes []api.Route) []api.Route {
	routes = slices.Clone(routes)
	for i, route := range routes {
		if route.Key != kmsg.ListOffsets {
			continue
		}
		routes[i].Handle = func(ctx context.Context, req api.Request) wire.Reply {
			r := req.Body.(*kmsg.ListOffsetsRequest)
			if r.ReplicaID == debuggerID && len(protocol.Tagged(&r.UnknownTags, protocol.LogEndTag)) > 0 {
				return wire.Reply{Body: wire.Message(respond(catalog, req, r))}
			}
			return route.Handle(ctx, req)
		}
	}
	return routes
}

// respond admits brokers, which may have no right but ClusterAction, and whoever may describe the topic.
func respond(catalog *replica.Catalog, req api.Request, r *kmsg.ListOffsetsRequest) kmsg.Response {
	resp := kmsg.NewPtrListOffsetsResponse()
	isBroker := req.May(api.ClusterAction, api.Cluster())
	for _, t := range r.Topics {
		out := kmsg.ListOffsetsResponseTopic{Topic: t.Topic}
		var denied error
		if !isBroker {
			denied = req.Check(api.Describe, api.Topic(t.Topic))
		}
		for _, asked := range t.Partitions {
			p := kmsg.NewListOffsetsResponseTopicPartition()
			end, err := describe(catalog.ByName(t.Topic), asked.Partition)
			if denied != nil {
				err = denied
			}
			if p.Partition, p.ErrorCode = asked.Partition, kafkaerr.Code(err); err == nil {
				p.Offset, p.LeaderEpoch = end.Offset, end.Epoch
				p.UnknownTags.Set(protocol.LogEndTag, binary.BigEndian.AppendUint64(nil, uint64(end.HighWatermark)))
			}
			out.Partitions = append(out.Partitions, p)
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}
