package groupcoord

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/assignor"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/broker/internal/coordinator/groupcoord/sharegroup"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/wire"
)

func (c *Coordinator) handleAlterShareOffsets(_ context.Context, req api.Request) wire.Reply {
	r := req.Body.(*kmsg.AlterShareGroupOffsetsRequest)
	op := &shareOperation{create: true, reject: func(err error) kmsg.Response {
		return &kmsg.AlterShareGroupOffsetsResponse{ErrorCode: kafkaerr.Code(err), ErrorMessage: kafkaerr.Message(err)}
	}}
	err := c.checkShareRequest(req, api.Read, r.GroupID)
	if problem := grouprecord.NameProblem("GroupId", r.GroupID); err == nil && problem != "" {
		err = kafkaerr.New(kerr.InvalidGroupID, "%s", problem)
	}
	if err != nil {
		return wire.Reply{Body: wire.Message(op.reject(err))}
	}
	resp, offsets := c.checkShareOffsets(req, r)
	op.begin = func(g *shareGroup, at group.Instant) sharegroup.Effects { return g.AlterOffsets(at, offsets) }
	id, by := r.GroupID, req.Sender()
	return c.operate(req, id, op, func(call *sharegroup.Call, o sharegroup.Outcome) kmsg.Response {
		for _, t := range resp.Topics {
			for i := range t.Partitions {
				p := &t.Partitions[i]
				if err := o.Failed[assignor.Partition{Topic: t.TopicID, Index: p.Partition}]; err != nil {
					p.ErrorCode, p.ErrorMessage = err.Code, new(err.Description)
				}
			}
		}
		if n := len(call.Initialize) - len(o.Failed); n > 0 {
			c.config.Logger.Info("share group offsets altered", "group", id, "offsets", n, by)
		}
		return resp
	})
}

// checkShareOffsets returns the offsets of a request that are acceptable, and a response with the errors of the others.
// Of two offsets for a partition, the later one counts.
func (c *Coordinator) checkShareOffsets(
	req api.Request, r *kmsg.AlterShareGroupOffsetsRequest,
) (*kmsg.AlterShareGroupOffsetsResponse, []sharegroup.Offsets) {
	resp := kmsg.NewPtrAlterShareGroupOffsetsResponse()
	var offsets []sharegroup.Offsets
	byTopic := make(map[[16]byte]map[int32]int64)
	for _, asked := range r.Topics {
		out := kmsg.AlterShareGroupOffsetsResponseTopic{Topic: asked.Topic}
		t, topicErr := c.readableShareTopic(req, asked.Topic)
		if topicErr == nil {
			if out.TopicID = t.ID; byTopic[t.ID] == nil {
				byTopic[t.ID] = make(map[int32]int64)
				offsets = append(offsets, sharegroup.Offsets{Topic: t, ByPartition: byTopic[t.ID]})
			}
		}
		for _, p := range asked.Partitions {
			err := topicErr
			switch {
			case err != nil:
			case p.Partition < 0 || p.Partition >= t.Partitions:
				err = kafkaerr.UnknownTopic()
			case p.StartOffset < sharegroup.NoStartOffset:
				err = kafkaerr.New(kerr.InvalidRequest,
					"The start offset is %d; use 0 or more, or -1 for share.auto.offset.reset.", p.StartOffset)
			default:
				byTopic[t.ID][p.Partition] = p.StartOffset
			}
			out.Partitions = append(out.Partitions, kmsg.AlterShareGroupOffsetsResponseTopicPartition{
				Partition: p.Partition, ErrorCode: kafkaerr.Code(err), ErrorMessage: kafkaerr.Message(err),
			})
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp, offsets
}

// readableShareTopic returns a topic if the sender may read it and it exists.
func (c *Coordinator) readableShareTopic(req api.Request, name string) (*assignor.Topic, error) {
	if err := req.Check(api.Read, api.Topic(name)); err != nil {
		return nil, err
	}
	if t := c.topics.Topic(name); t != nil {
		return t, nil
	}
	return nil, kafkaerr.UnknownTopic()
}

type deletedShareTopic = kmsg.DeleteShareGroupOffsetsResponseTopic

func (c *Coordinator) handleDeleteShareOffsets(_ context.Context, req api.Request) wire.Reply {
	r := req.Body.(*kmsg.DeleteShareGroupOffsetsRequest)
	op := &shareOperation{reject: func(err error) kmsg.Response {
		return &kmsg.DeleteShareGroupOffsetsResponse{ErrorCode: kafkaerr.Code(err), ErrorMessage: kafkaerr.Message(err)}
	}}
	if err := c.checkShareRequest(req, api.Delete, r.GroupID); err != nil {
		return wire.Reply{Body: wire.Message(op.reject(err))}
	}
	names := make([]string, len(r.Topics))
	for i, t := range r.Topics {
		names[i] = t.Topic
	}
	var ids [][16]byte
	resp := kmsg.NewPtrDeleteShareGroupOffsetsResponse()
	for _, name := range api.Distinct(names) {
		t, err := c.readableShareTopic(req, name)
		out := deletedShareTopic{Topic: name, ErrorCode: kafkaerr.Code(err), ErrorMessage: kafkaerr.Message(err)}
		if err == nil {
			out.TopicID, ids = t.ID, append(ids, t.ID)
		}
		resp.Topics = append(resp.Topics, out)
	}
	op.begin = func(g *shareGroup, at group.Instant) sharegroup.Effects { return g.DeleteOffsets(at, ids) }
	id, by := r.GroupID, req.Sender()
	return c.operate(req, id, op, func(call *sharegroup.Call, o sharegroup.Outcome) kmsg.Response {
		if deleted := finishDeletedTopics(resp.Topics, call, o); len(deleted) > 0 {
			c.config.Logger.Info("share group offsets deleted",
				"group", id, "topics", abbreviate(deleted, shortID), by)
		}
		return resp
	})
}

// finishDeletedTopics enters the outcome for the topics that have no error yet. It returns those that are deleted.
func finishDeletedTopics(topics []deletedShareTopic, call *sharegroup.Call, o sharegroup.Outcome) (deleted []string) {
	results := make(map[[16]byte]*kerr.Error)
	for _, p := range call.Delete {
		results[p.Topic] = cmp.Or(results[p.Topic], o.Failed[p])
	}
	for i := range topics {
		t := &topics[i]
		switch err, hadState := results[t.TopicID]; {
		case t.ErrorCode != 0:
		case !hadState:
			t.TopicID, t.ErrorCode = [16]byte{}, kerr.UnknownTopicOrPartition.Code
			t.ErrorMessage = new("There is no offset information to delete.")
		case err != nil:
			t.ErrorCode, t.ErrorMessage = err.Code, new(err.Description)
		default:
			deleted = append(deleted, t.Topic)
		}
	}
	return deleted
}
