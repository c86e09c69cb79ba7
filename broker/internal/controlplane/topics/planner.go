package topics

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/metatree"
)

// Placement is what a Planner needs to know beside the metadata.
type Placement struct {
	// Partitions and Replication are for topics that ask for the default (num.partitions, default.replication.factor);
	// 0 means 1. Unless the tree is shared, a default of more replicas than there are brokers means as many as there
	// are.
	Partitions  int32
	Replication int16
	// Cordoned reports whether all of this broker's log directories are cordoned, so that it gets no new replicas.
	// It may be nil.
	Cordoned func() bool
	// Unavailable returns the racks of the cluster's brokers that cannot take a new partition now, registered or not.
	// They get replicas only if the others do not suffice, and lead only if they are registered and no other
	// replica is available. It may be nil.
	Unavailable func(ctx context.Context, registered []int32) (map[int32]string, error)
	// CheckConfig checks a topic's own keys; nil accepts all. The error's text is shown with INVALID_CONFIG.
	CheckConfig func(map[string]string) error
	// CheckReplicable reports why a new topic with these keys must not have several replicas. It may be nil.
	CheckReplicable func(topic string, own map[string]string) error

	// These two are those of the controller.
	shared         bool
	maxReplication int16
}

// Planner decides where the replicas of new topics and partitions go, and has the controller store the result. Its
// refusals are *controller.Error, with Kafka's codes and texts.
type Planner struct {
	control *controller.Controller
	conf    Placement
}

// NewPlanner returns a Planner for the metadata of control.
func NewPlanner(control *controller.Controller, conf Placement) *Planner {
	conf.Partitions = max(conf.Partitions, 1)
	conf.Replication = max(conf.Replication, 1)
	conf.shared = control.Config().Shared
	conf.maxReplication = control.Config().MaxReplication
	if conf.CheckConfig == nil {
		conf.CheckConfig = func(map[string]string) error { return nil }
	}
	return &Planner{control, conf}
}

// CreateResult is what became of one new topic.
type CreateResult struct {
	// Topic is what was made, or would be made when only asked; it belongs to the caller.
	Topic controller.Topic
	// Err is why it was refused. The other topics of the request are not affected.
	Err error
}

// CreateTopics stores all valid topics of a request in one step. The results are in the order of the request, which
// has no name twice. With validateOnly nothing is written. An error of its own says that nothing was made.
func (p *Planner) CreateTopics(ctx context.Context, topics []controller.NewTopic, validateOnly bool) ([]CreateResult, error) {
	names := make([]string, len(topics))
	for i := range topics {
		names[i] = topics[i].Name
	}
	var results []CreateResult
	err := p.control.CreateTopics(ctx, names, func(rivals map[string]struct{}) (valid []*controller.Topic, err error) {
		results, err = p.plan(ctx, rivals, topics)
		if err != nil || validateOnly {
			return nil, err
		}
		for i := range results {
			if results[i].Err == nil {
				valid = append(valid, &results[i].Topic)
			}
		}
		return valid, nil
	})
	if err != nil {
		return nil, err
	}
	return results, nil
}

func (p *Planner) plan(ctx context.Context, rivals map[string]struct{}, topics []controller.NewTopic) ([]CreateResult, error) {
	cl, err := p.readCluster(ctx)
	if err != nil {
		return nil, err
	}
	cl.topics = rivals
	if n := len(cl.brokers); n > 1 {
		cl.start = rand.IntN(n)
	}
	plans := planTopics(cl, topics)
	if slices.ContainsFunc(plans, func(r CreateResult) bool { return lacksBrokers(r.Err) }) {
		if err := metatree.Sync(ctx, p.control.Tree()); err != nil {
			return nil, err
		}
	}
	return plans, nil
}

// CreatePartitions makes a topic have count partitions. The assignment chooses the replicas of the new ones by hand, or
// is empty. It returns the topic as it is then; with validateOnly as it would be, and nothing is written.
func (p *Planner) CreatePartitions(
	ctx context.Context, name string, count int32, assignment [][]int32, validateOnly bool,
) (controller.Topic, error) {
	return p.control.GrowTopic(ctx, name, validateOnly, func(t *controller.Topic) error {
		if err := checkCount(name, len(t.Partitions), count, assignment); err != nil {
			return err
		}
		cl, err := p.readCluster(ctx)
		if err != nil {
			return err
		}
		err = grow(cl, t, int(count)-len(t.Partitions), assignment)
		if lacksBrokers(err) {
			return cmp.Or(metatree.Sync(ctx, p.control.Tree()), err)
		}
		return err
	})
}

// lacksBrokers reports whether a refusal may be due to brokers that are down. The caller must then find out if the
// metadata can be changed at all, because the advice to use fewer replicas is wrong without a majority.
func lacksBrokers(err error) bool { return errors.Is(err, kerr.InvalidReplicationFactor) }
