package groupcoord

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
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
		out.AuthorizedOperations = groupOperations(req, id, r.IncludeAuthorizedOperations && err == nil)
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
	err = c.readGroup(id, func(m *machine) error {
		if m.consumer() == nil {
			return notConsumerGroup(id)
		}
		out = m.consumer().Describe()
		return nil
	})
	if err == nil && !mayDescribeAssignments(req, out.Members) {
		err = hiddenTopics()
	}
	return out, err
}

// readGroup calls read with the locked machine of a group, or returns why it cannot.
func (c *Coordinator) readGroup(id string, read func(*machine) error) (err error) {
	p, unavailable := c.findForMember(id)
	switch {
	case unavailable != nil:
		return kafkaerr.New(unavailable, "")
	case p.Read(id, func(m *machine) { err = read(m) }):
		return err
	case p.Resigned():
		return c.readGroup(id, read) // the group may have been unloaded just now
	}
	return groupNotFound(id)
}

func groupNotFound(id string) error {
	return kafkaerr.New(kerr.GroupIDNotFound, "Group %s not found.", id)
}

func hiddenTopics() error {
	return kafkaerr.New(kerr.TopicAuthorizationFailed,
		"The group has described topic(s) that the client is not authorized to describe.")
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
