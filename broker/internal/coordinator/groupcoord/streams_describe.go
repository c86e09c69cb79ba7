package groupcoord

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator/groupcoord/topology"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
)

type streamsDescription = kmsg.StreamsGroupDescribeResponseGroup

// descriptionNotStored is the TopologyDescriptionStatus of a Kafka without a plugin that stores processor graphs.
const descriptionNotStored = 1

func (c *Coordinator) handleStreamsDescribe(
	_ context.Context, req api.Request, r *kmsg.StreamsGroupDescribeRequest,
) kmsg.Response {
	resp := kmsg.NewPtrStreamsGroupDescribeResponse()
	for _, id := range api.Distinct(r.Groups) {
		out, err := c.describeStreamsGroup(req, id)
		if err != nil {
			out = streamsDescription{Group: id, ErrorCode: kafkaerr.Code(err), ErrorMessage: kafkaerr.Message(err)}
		} else if r.IncludeTopologyDescription {
			out.TopologyDescriptionStatus = descriptionNotStored
		}
		out.AuthorizedOperations = groupOperations(req, id, r.IncludeAuthorizedOperations && err == nil)
		resp.Groups = append(resp.Groups, out)
	}
	return resp
}

func (c *Coordinator) describeStreamsGroup(req api.Request, id string) (out streamsDescription, err error) {
	if err := c.checkStreamsRequest(req, api.Describe, id); err != nil {
		return out, err
	}
	var t *topology.Topology
	err = c.readGroup(id, func(m *machine) error {
		g := m.streams()
		if g == nil {
			return notStreamsGroup(id)
		}
		out, t = g.Describe(), g.Topology()
		return nil
	})
	if err == nil && checkTopologyRights(req, t) != nil {
		err = kafkaerr.New(kerr.TopicAuthorizationFailed,
			"The described group uses topics that the client is not authorized to describe.")
	}
	return out, err
}
