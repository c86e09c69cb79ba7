package groups

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/api"
	"gregor/broker/internal/kafkaerr"
)

type consumerDescription = kmsg.ConsumerGroupDescribeResponseGroup

func (c *Coordinator) handleConsumerDescribe(
	_ context.Context, req api.Request, r *kmsg.ConsumerGroupDescribeRequest,
) kmsg.Response {
	resp := kmsg.NewPtrConsumerGroupDescribeResponse()
	resp.Groups = make([]consumerDescription, 0, len(r.Groups))
	for _, id := range api.Distinct(r.Groups) {
		out, err := c.describeConsumerGroup(req, id)
		if err != nil {
			out = kmsg.NewConsumerGroupDescribeResponseGroup()
			out.Group, out.ErrorCode, out.ErrorMessage = id, kafkaerr.Code(err), kafkaerr.Message(err)
		}
		out.AuthorizedOperations = api.OperationsNotRequested
		if r.IncludeAuthorizedOperations && err == nil {
			out.AuthorizedOperations = req.AuthorizedOperations(api.Group(id))
		}
		resp.Groups = append(resp.Groups, out)
	}
	return resp
}

func (c *Coordinator) describeConsumerGroup(req api.Request, id string) (out consumerDescription, err error) {
	if err := c.config.GroupConfig.CheckConsumerGroups(); err != nil {
		return out, err
	}
	if err := req.Check(api.Describe, api.Group(id)); err != nil {
		return out, err
	}
	p, unavailable := c.findForMember(id)
	if unavailable != nil {
		return out, kafkaerr.New(unavailable, "")
	}
	found := p.Read(id, func(m *machine) {
		if g := m.consumer(); g != nil {
			out = g.Describe()
		} else {
			err = notConsumerGroup(id)
		}
	})
	switch {
	case !found && p.Resigned():
		return c.describeConsumerGroup(req, id) // the group may have been unloaded just now
	case !found:
		return out, kafkaerr.New(kerr.GroupIDNotFound, "Group %s not found.", id)
	case !mayDescribeAssignments(req, out.Members):
		return out, kafkaerr.New(kerr.TopicAuthorizationFailed,
			"The group has described topic(s) that the client is not authorized to describe.")
	}
	return out, err
}

// mayDescribeAssignments reports whether the sender may describe every topic that the members have or are to get.
func mayDescribeAssignments(req api.Request, members []kmsg.ConsumerGroupDescribeResponseGroupMember) bool {
	if req.Unrestricted() {
		return true
	}
	allowed := make(map[string]bool)
	for i := range members {
		m := &members[i]
		for _, t := range slices.Concat(m.Assignment.TopicPartitions, m.TargetAssignment.TopicPartitions) {
			if !allowed[t.Topic] && req.Check(api.Describe, api.Topic(t.Topic)) != nil {
				return false
			}
			allowed[t.Topic] = true
		}
	}
	return true
}
