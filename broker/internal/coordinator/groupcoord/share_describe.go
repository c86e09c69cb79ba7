package groupcoord

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
)

type shareDescription = kmsg.ShareGroupDescribeResponseGroup

func (c *Coordinator) handleShareDescribe(
	_ context.Context, req api.Request, r *kmsg.ShareGroupDescribeRequest,
) kmsg.Response {
	resp := kmsg.NewPtrShareGroupDescribeResponse()
	for _, id := range api.Distinct(r.GroupIDs) {
		out, err := c.describeShareGroup(req, id)
		if err != nil {
			out = shareDescription{GroupID: id, ErrorCode: kafkaerr.Code(err), ErrorMessage: kafkaerr.Message(err)}
		}
		out.AuthorizedOperations = groupOperations(req, id, r.IncludeAuthorizedOperations && err == nil)
		resp.Groups = append(resp.Groups, out)
	}
	return resp
}

func (c *Coordinator) describeShareGroup(req api.Request, id string) (out shareDescription, err error) {
	if err := c.checkShareRequest(req, api.Describe, id); err != nil {
		return out, err
	}
	if err := c.readShareGroup(id, func(g *shareGroup) { out = g.Describe() }); err != nil {
		return out, err
	}
	allowed := make(map[string]bool)
	for _, m := range out.Members {
		for _, t := range m.Assignment.TopicPartitions {
			if !allowed[t.Topic] && req.Check(api.Describe, api.Topic(t.Topic)) != nil {
				return out, hiddenTopics()
			}
			allowed[t.Topic] = true
		}
	}
	return out, nil
}

// readShareGroup calls read with the locked share group, or returns why it cannot.
func (c *Coordinator) readShareGroup(id string, read func(*shareGroup)) error {
	return c.readGroup(id, func(m *machine) error {
		if m.share() == nil {
			return notShareGroup(id)
		}
		read(m.share())
		return nil
	})
}
