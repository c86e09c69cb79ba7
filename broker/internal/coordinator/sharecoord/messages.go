package sharecoord

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/sharecoord/sharestate"
)

// messageBatch is the shape of a state batch in requests and responses.
type messageBatch = struct {
	FirstOffset   int64
	LastOffset    int64
	DeliveryState int8
	DeliveryCount int16
	UnknownTags   kmsg.Tags
}

func toMessage[B ~messageBatch](batches []sharestate.Batch) []B {
	out := make([]B, len(batches))
	for i, b := range batches {
		out[i] = B{FirstOffset: b.First, LastOffset: b.Last, DeliveryState: int8(b.State), DeliveryCount: b.DeliveryCount}
	}
	return out
}

func fromMessage[B ~messageBatch](batches []B) []sharestate.Batch {
	var out []sharestate.Batch
	for i := range batches {
		b := messageBatch(batches[i])
		out = append(out, sharestate.Batch{
			First: b.FirstOffset, Last: b.LastOffset,
			State: sharestate.DeliveryState(b.DeliveryState), DeliveryCount: b.DeliveryCount,
		})
	}
	return out
}

// buildRequest returns one request for attempts that have the same group and operation.
func buildRequest(attempts []*attempt) kmsg.Request {
	var (
		group      = attempts[0].key.Group
		initialize = kmsg.InitializeShareGroupStateRequest{GroupID: group}
		read       = kmsg.ReadShareGroupStateRequest{GroupID: group}
		write      = kmsg.WriteShareGroupStateRequest{GroupID: group}
		remove     = kmsg.DeleteShareGroupStateRequest{GroupID: group}
		summary    = kmsg.ReadShareGroupStateSummaryRequest{GroupID: group}
		req        kmsg.Request
	)
	for _, a := range attempts {
		topic, n, s := a.key.TopicID, a.key.Partition, &a.request.State
		switch a.request.Op {
		case sharestate.OpInitialize:
			t := kmsg.InitializeShareGroupStateRequestTopic{TopicID: topic}
			t.Partitions = []kmsg.InitializeShareGroupStateRequestTopicPartition{
				{Partition: n, StateEpoch: s.StateEpoch, StartOffset: s.StartOffset}}
			req, initialize.Topics = &initialize, append(initialize.Topics, t)
		case sharestate.OpRead:
			t := kmsg.ReadShareGroupStateRequestTopic{TopicID: topic}
			t.Partitions = []kmsg.ReadShareGroupStateRequestTopicPartition{{Partition: n, LeaderEpoch: s.LeaderEpoch}}
			req, read.Topics = &read, append(read.Topics, t)
		case sharestate.OpWrite:
			t := kmsg.WriteShareGroupStateRequestTopic{TopicID: topic}
			t.Partitions = []kmsg.WriteShareGroupStateRequestTopicPartition{{
				Partition: n, StateEpoch: s.StateEpoch, LeaderEpoch: s.LeaderEpoch,
				StartOffset: s.StartOffset, DeliveryCompleteCount: s.DeliveryCompleteCount,
				StateBatches: toMessage[kmsg.WriteShareGroupStateRequestTopicPartitionStateBatch](s.Batches),
			}}
			req, write.Topics = &write, append(write.Topics, t)
		case sharestate.OpDelete:
			t := kmsg.DeleteShareGroupStateRequestTopic{TopicID: topic}
			t.Partitions = []kmsg.DeleteShareGroupStateRequestTopicPartition{{Partition: n}}
			req, remove.Topics = &remove, append(remove.Topics, t)
		case sharestate.OpReadSummary:
			t := kmsg.ReadShareGroupStateSummaryRequestTopic{TopicID: topic}
			t.Partitions = []kmsg.ReadShareGroupStateSummaryRequestTopicPartition{{Partition: n}}
			req, summary.Topics = &summary, append(summary.Topics, t)
		}
	}
	return req
}

// readResponse returns the replies in a response to buildRequest.
func readResponse(group string, resp kmsg.Response) map[sharestate.Key]sharestate.Reply {
	replies := make(map[sharestate.Key]sharestate.Reply)
	add := func(topic [16]byte, partition int32, code int16, state sharestate.State) {
		key := sharestate.Key{Group: group, TopicID: topic, Partition: partition}
		replies[key] = sharestate.Reply{State: state, Err: kerr.TypedErrorForCode(code)}
	}
	switch resp := resp.(type) {
	case *kmsg.InitializeShareGroupStateResponse:
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				add(t.TopicID, p.Partition, p.ErrorCode, sharestate.State{})
			}
		}
	case *kmsg.ReadShareGroupStateResponse:
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				add(t.TopicID, p.Partition, p.ErrorCode, sharestate.State{
					StateEpoch: p.StateEpoch, StartOffset: p.StartOffset, Batches: fromMessage(p.StateBatches),
				})
			}
		}
	case *kmsg.WriteShareGroupStateResponse:
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				add(t.TopicID, p.Partition, p.ErrorCode, sharestate.State{})
			}
		}
	case *kmsg.DeleteShareGroupStateResponse:
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				add(t.TopicID, p.Partition, p.ErrorCode, sharestate.State{})
			}
		}
	case *kmsg.ReadShareGroupStateSummaryResponse:
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				add(t.TopicID, p.Partition, p.ErrorCode, sharestate.State{
					StateEpoch: p.StateEpoch, LeaderEpoch: p.LeaderEpoch,
					StartOffset: p.StartOffset, DeliveryCompleteCount: p.DeliveryCompleteCount,
				})
			}
		}
	}
	return replies
}
