package simulation

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/kafkatest"
)

const replicationFactor = 3

// topic is a topic with a producer for each partition.
type topic struct {
	name       string
	partitions []*partition
	stop       context.CancelFunc
	producers  sync.WaitGroup
}

// stopProducers waits until the batches in flight are acknowledged.
func (t *topic) stopProducers() {
	t.stop()
	t.producers.Wait()
}

func (r *run) partitions() (all []*partition) {
	r.topicsMu.Lock()
	defer r.topicsMu.Unlock()
	for _, t := range r.topics {
		all = append(all, t.partitions...)
	}
	return all
}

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

// otherPartitions returns the partitions without a plain producer: the application's and the internal ones.
func (r *run) otherPartitions(m *kmsg.MetadataResponse) (others []*partition) {
	for _, t := range m.Topics {
		if slices.ContainsFunc(r.topics, func(plain *topic) bool { return plain.name == *t.Topic }) {
			continue
		}
		for _, p := range t.Partitions {
			others = append(others, &partition{topic: *t.Topic, index: p.Partition})
		}
	}
	return others
}

func (r *run) allPartitions(m *kmsg.MetadataResponse) []*partition {
	return append(r.partitions(), r.otherPartitions(m)...)
}

func (r *run) create(t kmsg.CreateTopicsRequestTopic) {
	r.journal.printf("create %s with %d partitions", t.Topic, t.NumPartitions)
	administer(r, "creating "+t.Topic, kafkatest.CreateTopicsRequest(t),
		func(resp *kmsg.CreateTopicsResponse) int16 { return resp.Topics[0].ErrorCode }, kerr.TopicAlreadyExists)
}

// createTopic creates a topic and starts to write to it.
func (r *run) createTopic(name string, partitions int32) {
	r.create(kafkatest.NewTopic(name, partitions, replicationFactor))
	var producerID int64
	administer(r, "getting a producer id", kmsg.NewPtrInitProducerIDRequest(), func(resp *kmsg.InitProducerIDResponse) int16 {
		producerID = resp.ProducerID
		return resp.ErrorCode
	})
	ctx, stop := context.WithCancel(r.ctx)
	t := &topic{name: name, stop: stop}
	for i := range partitions {
		p := &partition{topic: name, index: i, rush: make(chan struct{}, 1)}
		w := &producer{run: r, partition: p, session: r.client.newSession(int(i)), random: r.fork(), id: producerID, leader: -1}
		t.partitions = append(t.partitions, p)
		t.producers.Go(func() { w.produce(ctx) })
	}
	r.topicsMu.Lock()
	defer r.topicsMu.Unlock()
	r.topics = append(r.topics, t)
}

// deleteTopic stops the producers of a topic and deletes it.
func (r *run) deleteTopic(t *topic) {
	t.stopProducers()
	r.journal.printf("delete %s", t.name)
	r.topicsMu.Lock()
	r.topics = slices.DeleteFunc(r.topics, func(other *topic) bool { return other == t })
	r.topicsMu.Unlock()
	administer(r, "deleting "+t.name, kafkatest.DeleteTopicsRequest(t.name),
		func(resp *kmsg.DeleteTopicsResponse) int16 { return resp.Topics[0].ErrorCode }, kerr.UnknownTopicOrPartition)
}

// rush makes the producers write without a pause, and returns in the middle of that.
func (r *run) rush() {
	for _, p := range r.partitions() {
		wake(p.rush)
	}
	if r.app != nil {
		r.app.Rush()
	}
	r.sleep(r.between(0, rushTime))
}

func wake(writer chan<- struct{}) {
	select {
	case writer <- struct{}{}:
	default:
	}
}
