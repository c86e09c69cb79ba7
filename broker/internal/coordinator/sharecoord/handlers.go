package sharecoord

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/wire"
)

// Routes returns the requests that the coordinator serves.
func (c *Coordinator) Routes() []api.Route {
	return []api.Route{
		{Key: kmsg.InitializeShareGroupState, MaxVersion: 0, Handle: c.handleInitialize},
		{Key: kmsg.ReadShareGroupState, MaxVersion: 0, Handle: c.handleRead},
		{Key: kmsg.WriteShareGroupState, MaxVersion: 1, Handle: c.handleWrite},
		{Key: kmsg.DeleteShareGroupState, MaxVersion: 0, Handle: c.handleDelete},
		{Key: kmsg.ReadShareGroupStateSummary, MaxVersion: 1, Handle: c.handleReadSummary},
	}
}

func (c *Coordinator) handleInitialize(_ context.Context, req api.Request) wire.Reply {
	r, resp := req.Body.(*kmsg.InitializeShareGroupStateRequest), kmsg.NewPtrInitializeShareGroupStateResponse()
	pending := c.newPending(req, r.GroupID, sharestate.OpInitialize, resp)
	for _, t := range r.Topics {
		results := make([]kmsg.InitializeShareGroupStateResponseTopicPartition, len(t.Partitions))
		resp.Topics = append(resp.Topics,
			kmsg.InitializeShareGroupStateResponseTopic{TopicID: t.TopicID, Partitions: results})
		for i, p := range t.Partitions {
			state, out := sharestate.State{StateEpoch: p.StateEpoch, StartOffset: p.StartOffset}, &results[i]
			pending.submit(t.TopicID, p.Partition, state, func(reply sharestate.Reply) {
				out.Partition = p.Partition
				out.ErrorCode, out.ErrorMessage = errorFields(reply)
			})
		}
	}
	return api.Await(pending)
}

func (c *Coordinator) handleRead(_ context.Context, req api.Request) wire.Reply {
	r, resp := req.Body.(*kmsg.ReadShareGroupStateRequest), kmsg.NewPtrReadShareGroupStateResponse()
	pending := c.newPending(req, r.GroupID, sharestate.OpRead, resp)
	for _, t := range r.Topics {
		results := make([]kmsg.ReadShareGroupStateResponseTopicPartition, len(t.Partitions))
		resp.Topics = append(resp.Topics, kmsg.ReadShareGroupStateResponseTopic{TopicID: t.TopicID, Partitions: results})
		for i, p := range t.Partitions {
			state, out := sharestate.State{LeaderEpoch: p.LeaderEpoch}, &results[i]
			pending.submit(t.TopicID, p.Partition, state, func(reply sharestate.Reply) {
				out.Partition, out.StateEpoch, out.StartOffset = p.Partition, reply.State.StateEpoch, reply.State.StartOffset
				out.StateBatches = toMessage[kmsg.ReadShareGroupStateResponseTopicPartitionStateBatch](reply.State.Batches)
				out.ErrorCode, out.ErrorMessage = errorFields(reply)
			})
		}
	}
	return api.Await(pending)
}

func (c *Coordinator) handleWrite(_ context.Context, req api.Request) wire.Reply {
	r, resp := req.Body.(*kmsg.WriteShareGroupStateRequest), kmsg.NewPtrWriteShareGroupStateResponse()
	pending := c.newPending(req, r.GroupID, sharestate.OpWrite, resp)
	for _, t := range r.Topics {
		results := make([]kmsg.WriteShareGroupStateResponseTopicPartition, len(t.Partitions))
		resp.Topics = append(resp.Topics, kmsg.WriteShareGroupStateResponseTopic{TopicID: t.TopicID, Partitions: results})
		for i, p := range t.Partitions {
			change, out := sharestate.State{
				StateEpoch: p.StateEpoch, LeaderEpoch: p.LeaderEpoch, StartOffset: p.StartOffset,
				DeliveryCompleteCount: p.DeliveryCompleteCount, Batches: fromMessage(p.StateBatches),
			}, &results[i]
			pending.submit(t.TopicID, p.Partition, change, func(reply sharestate.Reply) {
				out.Partition = p.Partition
				out.ErrorCode, out.ErrorMessage = errorFields(reply)
			})
		}
	}
	return api.Await(pending)
}

func (c *Coordinator) handleDelete(_ context.Context, req api.Request) wire.Reply {
	r, resp := req.Body.(*kmsg.DeleteShareGroupStateRequest), kmsg.NewPtrDeleteShareGroupStateResponse()
	pending := c.newPending(req, r.GroupID, sharestate.OpDelete, resp)
	for _, t := range r.Topics {
		results := make([]kmsg.DeleteShareGroupStateResponseTopicPartition, len(t.Partitions))
		resp.Topics = append(resp.Topics, kmsg.DeleteShareGroupStateResponseTopic{TopicID: t.TopicID, Partitions: results})
		for i, p := range t.Partitions {
			out := &results[i]
			pending.submit(t.TopicID, p.Partition, sharestate.State{}, func(reply sharestate.Reply) {
				out.Partition = p.Partition
				out.ErrorCode, out.ErrorMessage = errorFields(reply)
			})
		}
	}
	return api.Await(pending)
}

func (c *Coordinator) handleReadSummary(_ context.Context, req api.Request) wire.Reply {
	r, resp := req.Body.(*kmsg.ReadShareGroupStateSummaryRequest), kmsg.NewPtrReadShareGroupStateSummaryResponse()
	pending := c.newPending(req, r.GroupID, sharestate.OpReadSummary, resp)
	for _, t := range r.Topics {
		results := make([]kmsg.ReadShareGroupStateSummaryResponseTopicPartition, len(t.Partitions))
		resp.Topics = append(resp.Topics,
			kmsg.ReadShareGroupStateSummaryResponseTopic{TopicID: t.TopicID, Partitions: results})
		for i, p := range t.Partitions {
			out := &results[i]
			pending.submit(t.TopicID, p.Partition, sharestate.State{}, func(reply sharestate.Reply) {
				s := reply.State
				if reply.Err != nil {
					s.DeliveryCompleteCount = sharestate.Unset
				}
				out.Partition, out.StateEpoch, out.LeaderEpoch = p.Partition, s.StateEpoch, s.LeaderEpoch
				out.StartOffset, out.DeliveryCompleteCount = s.StartOffset, s.DeliveryCompleteCount
				out.ErrorCode, out.ErrorMessage = errorFields(reply)
			})
		}
	}
	return api.Await(pending)
}

func errorFields(r sharestate.Reply) (code int16, message *string) {
	switch {
	case r.Err == nil:
		return 0, nil
	case r.Reason == "":
		return r.Err.Code, kafkaerr.Message(r.Err)
	}
	return r.Err.Code, &r.Reason
}

// pendingResponse is a response whose partitions are filled in by the replies of their machines.
type pendingResponse struct {
	c        *Coordinator
	group    string
	op       sharestate.Op
	denial   error
	response kmsg.Response
	wake     func()
	missing  atomic.Int64 // replies
}

func (c *Coordinator) newPending(req api.Request, group string, op sharestate.Op, resp kmsg.Response) *pendingResponse {
	denial := req.Check(api.ClusterAction, api.Cluster())
	return &pendingResponse{c: c, group: group, op: op, denial: denial, response: resp, wake: req.Wake}
}

// submit starts the operation on one partition. fill puts its reply into the response.
func (r *pendingResponse) submit(topic [16]byte, partition int32, state sharestate.State, fill receiver) {
	key := sharestate.Key{Group: r.group, TopicID: topic, Partition: partition}
	if r.denial != nil {
		fill(sharestate.Reply{Err: kafkaerr.Of(r.denial), Reason: *kafkaerr.Message(r.denial)})
		return
	}
	if err := key.Check(); err != nil {
		fill(sharestate.Reply{Err: kerr.InvalidRequest, Reason: err.Error()})
		return
	}
	id := key.String()
	p, err := r.c.Find(id)
	if err != nil {
		fill(sharestate.Reply{Err: err})
		return
	}
	r.missing.Add(1)
	p.submit(id, sharestate.Request{Op: r.op, State: state}, func(reply sharestate.Reply) {
		fill(reply)
		if r.missing.Add(-1) == 0 {
			r.wake()
		}
	})
}

// Poll implements wire.Pending.
func (r *pendingResponse) Poll(time.Time) (wire.Reply, bool) {
	if r.missing.Load() > 0 {
		return wire.Reply{}, false
	}
	return wire.Reply{Body: wire.Message(r.response)}, true
}

// Deadline implements wire.Pending. There is none, because the machines time their requests out.
func (r *pendingResponse) Deadline() time.Time { return time.Time{} }

// Cancel implements wire.Pending. The request takes effect anyway.
func (r *pendingResponse) Cancel() {}
