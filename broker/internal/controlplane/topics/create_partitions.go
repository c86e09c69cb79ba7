package topics

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/kafkaerr"
)

// CreatePartitions (key 37), versions 0 to 3. Each topic succeeds or fails by itself. The response is sent when the
// partitions can be written to.

func (a *Admin) handleCreatePartitions(
	ctx context.Context, req api.Request, r *kmsg.CreatePartitionsRequest,
) kmsg.Response {
	resp := kmsg.NewPtrCreatePartitionsResponse()
	quota := mutationQuota{quotas: a.quotas, req: req, strict: r.Version >= 3}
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
			assignment = make([][]int32, 0, len(t.Assignment)) // only null lets the broker choose
		}
		for _, p := range t.Assignment {
			assignment = append(assignment, p.Replicas)
		}
		err := req.Check(api.Alter, api.Topic(t.Topic))
		if err == nil {
			err = a.checkNotMirror(t.Topic)
		}
		if err == nil && !r.ValidateOnly && quota.limited() {
			err = a.chargePartitions(ctx, &quota, t, assignment)
		}
		if err == nil {
			err = a.grow(ctx, t.Topic, t.Count, assignment, r.ValidateOnly, req.Sender())
		}
		add(t.Topic, err)
	}
	resp.ThrottleMillis = quota.millis()
	return resp
}

// chargePartitions charges new partitions to the quota. Partitions that cannot be created cost nothing.
func (a *Admin) chargePartitions(
	ctx context.Context, quota *mutationQuota, in *kmsg.CreatePartitionsRequestTopic, assignment [][]int32,
) error {
	if err := a.grow(ctx, in.Topic, in.Count, assignment, true); err != nil {
		return err
	}
	t := a.catalog.ByName(in.Topic)
	if t == nil {
		return nil // deleted meanwhile
	}
	return quota.take(max(int(in.Count)-len(t.Partitions()), 0))
}
