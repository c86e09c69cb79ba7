package topics

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/internal/config"
	"gregor/internal/protocol/topickey"
)

// CreateTopics (key 19), versions 0 to 7.
//
//   - Each topic succeeds or fails by itself. A duplicate name is rejected once.
//   - The timeout is not used: the response is sent when the topics can be written to.
//   - v1 adds validate_only and messages, v5 the counts and the effective configuration, v7 the topic id. Topics get an
//     id at every version.
//   - Creating needs CREATE on the topic or the cluster, and seeing the counts and the configuration DESCRIBE_CONFIGS.

func (a *Admin) handleCreateTopics(ctx context.Context, req api.Request, r *kmsg.CreateTopicsRequest) kmsg.Response {
	resp := kmsg.NewPtrCreateTopicsResponse()
	quota := mutationQuota{quotas: a.quotas, req: req, strict: r.Version >= 6}
	twice := api.Duplicates(r.Topics, func(t *kmsg.CreateTopicsRequestTopic) string { return t.Topic })
	var wanted []controller.NewTopic
	for i := range r.Topics {
		name := r.Topics[i].Topic
		if twice[name] {
			continue
		}
		t, err := newTopicOf(&r.Topics[i]), req.CheckTopicOrCluster(api.Create, name)
		if _, set := t.Config[topickey.Mirror]; set && err == nil {
			err = notByHand()
		}
		if err == nil {
			err = checkNoMirrorHistory(t.Config)
		}
		if err == nil {
			err = a.prepareInternal(&t)
		}
		if err == nil && !delivers(t) { // checkNewSources checks the others
			err = a.checkNew(ctx, req, t, nil)
		}
		if err != nil {
			resp.Topics = append(resp.Topics, failedCreation(name, err))
			continue
		}
		wanted = append(wanted, t)
	}
	if !r.ValidateOnly && quota.limited() {
		wanted = a.chargeTopics(ctx, &quota, wanted, resp)
	}
	var results []CreateResult
	wanted, err := a.checkNewSources(ctx, req, wanted, resp)
	if err == nil {
		results, err = a.create(ctx, wanted, r.ValidateOnly, originOf(req, r)...)
	}
	for i := range wanted {
		res := CreateResult{Err: err}
		if err == nil {
			res = results[i]
		}
		resp.Topics = append(resp.Topics, a.createdTopic(req, wanted[i].Name, &res))
	}
	for name := range twice {
		resp.Topics = append(resp.Topics, failedCreation(name, kafkaerr.New(kerr.InvalidRequest, "Duplicate topic name.")))
	}
	resp.ThrottleMillis = quota.millis()
	return resp
}

// checkNew applies the rules to a topic that a client creates. For others, see change.
func (a *Admin) checkNew(
	ctx context.Context, req api.Request, t controller.NewTopic, others func(string) (map[string]string, error),
) error {
	keys := givenKeys(t)
	if len(keys) == 0 {
		return nil
	}
	next, err := a.settings().Topic(keys)
	if err != nil {
		return nil // the creation reports it
	}
	return a.checkChange(ctx, &change{
		topic: t.Name, by: byCreation, req: req, after: keys, previous: new(config.Topic), next: &next, others: others,
	})
}

// chargeTopics charges new topics to the quota and returns those that fit. It adds the others to resp. A topic that
// cannot be created costs nothing.
func (a *Admin) chargeTopics(
	ctx context.Context, quota *mutationQuota, wanted []controller.NewTopic, resp *kmsg.CreateTopicsResponse,
) (left []controller.NewTopic) {
	planned, err := a.create(ctx, wanted, true)
	if err != nil {
		return wanted // the creation will report it
	}
	for i := range planned {
		err := planned[i].Err
		if err == nil {
			err = quota.take(len(planned[i].Topic.Partitions))
		}
		if err != nil {
			resp.Topics = append(resp.Topics, failedCreation(wanted[i].Name, err))
			continue
		}
		left = append(left, wanted[i])
	}
	return left
}

func newTopicOf(in *kmsg.CreateTopicsRequestTopic) controller.NewTopic {
	n := controller.NewTopic{Name: in.Topic, Partitions: in.NumPartitions, Replication: in.ReplicationFactor}
	n.Config = make(map[string]*string, len(in.Configs))
	for _, a := range in.ReplicaAssignment {
		n.Assignment = append(n.Assignment, controller.Assignment{Partition: a.Partition, Replicas: a.Replicas})
	}
	for _, c := range in.Configs {
		n.Config[c.Name] = c.Value
	}
	return n
}

func failedCreation(name string, err error) kmsg.CreateTopicsResponseTopic {
	out := kmsg.NewCreateTopicsResponseTopic()
	out.Topic, out.ErrorCode, out.ErrorMessage = name, kafkaerr.Code(err), kafkaerr.Message(err)
	out.Configs = []kmsg.CreateTopicsResponseTopicConfig{}
	return out
}

func (a *Admin) createdTopic(req api.Request, name string, res *CreateResult) kmsg.CreateTopicsResponseTopic {
	if res.Err != nil {
		return failedCreation(name, res.Err)
	}
	t := &res.Topic
	out := kmsg.NewCreateTopicsResponseTopic()
	out.Topic, out.TopicID, out.Configs = name, t.ID, []kmsg.CreateTopicsResponseTopicConfig{}
	if !req.May(api.DescribeConfigs, api.Topic(name)) {
		out.ConfigErrorCode = kerr.TopicAuthorizationFailed.Code
		return out
	}
	out.NumPartitions = int32(len(t.Partitions))
	out.ReplicationFactor = int16(len(t.Partitions[0].Replicas))
	for _, e := range a.settings().DescribeTopic(t.Config, nil) {
		c := kmsg.NewCreateTopicsResponseTopicConfig()
		c.Name, c.Value, c.ReadOnly, c.Source, c.IsSensitive = e.Name, e.Value, e.ReadOnly, int8(e.Source), e.Sensitive
		out.Configs = append(out.Configs, c)
	}
	return out
}

// givenKeys returns the keys of a new topic that have a value.
func givenKeys(t controller.NewTopic) map[string]string {
	keys := map[string]string{}
	for key, value := range t.Config {
		if value != nil {
			keys[key] = *value
		}
	}
	return keys
}
