package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/api"
	"gregor/broker/internal/kafkaerr"
)

// CreatePartitions (key 37), versions 0 to 3. Each topic succeeds or fails by itself. The answer comes when the partitions can be written to.

func (b *Broker) handleCreatePartitions(ctx context.Context, req api.Request, r *kmsg.CreatePartitionsRequest) kmsg.Response {
	resp := kmsg.NewPtrCreatePartitionsResponse()
	quota := mutations{broker: b, user: req.Principal.Name, clientID: req.ClientID, strict: r.Version >= 3}
	add := func(name string, err error) {
		out := kmsg.NewCreatePartitionsResponseTopic()
		out.Topic, out.ErrorCode, out.ErrorMessage = name, kafkaerr.Code(err), kafkaerr.Message(err)
		resp.Topics = append(resp.Topics, out)
	}
	twice := api.Duplicates(r.Topics, func(t *kmsg.CreatePartitionsRequestTopic) string { return t.Topic })
	for name := range twice {
		add(name, kafkaerr.New(kerr.InvalidRequest, "Duplicate topic name."))
	}
	for i := range r.Topics {
		t := &r.Topics[i]
		if twice[t.Topic] {
			continue
		}
		var assignment [][]int32
		if t.Assignment != nil {
			assignment = make([][]int32, 0, len(t.Assignment)) // an empty list is too short, null is for the broker to choose
		}
		for _, a := range t.Assignment {
			assignment = append(assignment, a.Replicas)
		}
		var err error
		if !r.ValidateOnly && quota.limited() {
			err = b.takeMore(ctx, &quota, t, assignment)
		}
		if err == nil {
			err = b.createPartitions(ctx, t.Topic, t.Count, assignment, r.ValidateOnly)
		}
		add(t.Topic, err)
	}
	resp.ThrottleMillis = quota.millis()
	return resp
}

// takeMore takes what new partitions of a topic need of the quota. What cannot be made takes nothing.
func (b *Broker) takeMore(ctx context.Context, quota *mutations, in *kmsg.CreatePartitionsRequestTopic, assignment [][]int32) error {
	if err := b.createPartitions(ctx, in.Topic, in.Count, assignment, true); err != nil {
		return err
	}
	t := b.catalog.ByName(in.Topic)
	if t == nil {
		return nil // deleted meanwhile
	}
	return quota.take(max(int(in.Count)-len(t.Partitions()), 0))
}
