package simulation

import (
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/kafkatest"
)

const replicationFactor = 3

// administer sends a request to the nodes in turn until one accepts it, for as long as the fault may delay that.
func administer[R kmsg.Response](r *run, what string, req kmsg.Request, code func(R) int16, done ...error) {
	r.await(ErrUnavailable, what, r.availability.patience(), func() error {
		id := r.admin.anyNode()
		resp, err := ask[R](r.ctx, r.admin, id, maxWait/2, req)
		if err != nil {
			return err
		}
		err = refusal(id, code(resp))
		if slices.ContainsFunc(done, func(target error) bool { return errors.Is(err, target) }) {
			return nil // an earlier attempt has succeeded
		}
		return err
	})
}

// replicas returns the replication factor of all topics.
func (r *run) replicas() int { return min(replicationFactor, len(r.nodes)) }

// allPartitions returns those that a response has, including the application's and the internal ones.
func (r *run) allPartitions(m *kmsg.MetadataResponse) (all []*partition) {
	for _, t := range m.Topics {
		for _, p := range t.Partitions {
			all = append(all, &partition{topic: *t.Topic, index: p.Partition})
		}
	}
	return all
}

func (r *run) create(t kmsg.CreateTopicsRequestTopic) {
	r.journal.printf("create %s with %d partitions", t.Topic, t.NumPartitions)
	administer(r, "creating "+t.Topic, kafkatest.CreateTopicsRequest(t),
		func(resp *kmsg.CreateTopicsResponse) int16 { return resp.Topics[0].ErrorCode }, kerr.TopicAlreadyExists)
}

// remove deletes a topic, unless an earlier request has done that.
func (r *run) remove(topic string) {
	administer(r, "deleting "+topic, kafkatest.DeleteTopicsRequest(topic), deleteCode, kerr.UnknownTopicOrPartition)
}

func deleteCode(resp *kmsg.DeleteTopicsResponse) int16 { return resp.Topics[0].ErrorCode }
