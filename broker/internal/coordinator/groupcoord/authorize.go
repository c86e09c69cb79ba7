package groupcoord

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/replica"
)

// findAuthorized returns the shard that find gives for a group, if the sender may perform op on the group.
func findAuthorized(
	req api.Request, op kmsg.ACLOperation, id string, find func(id string) (*shard, *kerr.Error),
) (*shard, *kerr.Error) {
	if err := req.Check(op, api.Group(id)); err != nil {
		return nil, kafkaerr.Of(err)
	}
	return find(id)
}

// readableTopic returns a topic, named by id or by name, if it exists and the sender may read it.
func (c *Coordinator) readableTopic(req api.Request, byID bool, name string, id [16]byte) (*replica.Topic, *kerr.Error) {
	var t *replica.Topic
	if !byID {
		t = c.config.Catalog.ByName(name)
	} else if t = c.config.Catalog.ByID(id); t != nil {
		name = t.Name
	} else {
		return nil, kerr.UnknownTopicID
	}
	if err := req.Check(api.Read, api.Topic(name)); err != nil {
		return nil, kafkaerr.Of(err)
	}
	if t == nil {
		return nil, kerr.UnknownTopicOrPartition
	}
	return t, nil
}

// checkDescribeTopics checks that the sender may describe all of some topics.
func checkDescribeTopics(req api.Request, topics []string) error {
	for _, topic := range topics {
		if err := req.Check(api.Describe, api.Topic(topic)); err != nil {
			return err
		}
	}
	return nil
}

// groupOperations returns the AuthorizedOperations field of a group's description.
func groupOperations(req api.Request, id string, wanted bool) int32 {
	if !wanted {
		return api.OperationsNotRequested
	}
	return req.AuthorizedOperations(api.Group(id))
}
