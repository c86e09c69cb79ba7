package topics

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/refusal"
	"gregor/internal/config/systemtopic"
)

// maxAutoCreations is how many Metadata requests may wait for a new topic. They hang with a disk, and too many that
// hang make the server hold back the Metadata requests of all new clients.
const maxAutoCreations = 32

// AutoCreate creates a topic that a client has asked for by name, if both the client and the settings allow that.
// The client's right and quota are checked here, because the controller sees only this broker.
func (a *Admin) AutoCreate(ctx context.Context, req api.Request, name string, allowed bool) error {
	invalid := controller.CheckName(name)
	if !allowed || !a.policy.AutoCreate || a.holdsRegistry(name) {
		return cmp.Or(invalid, error(kerr.UnknownTopicOrPartition))
	}
	if err := cmp.Or(req.CheckTopicOrCluster(api.Create, name), invalid); err != nil {
		return err
	}
	defer a.autoCreations.Add(-1)
	if a.autoCreations.Add(1) > maxAutoCreations {
		return kerr.LeaderNotAvailable // the client asks again
	}
	var err error
	if systemtopic.IsInternal(name) {
		err = a.createInternal(ctx, a.policy.Define(name), req.Sender())
	} else {
		quota := mutationQuota{quotas: a.quotas, req: req, strict: true}
		if quota.take(int(a.settings().NumPartitions)) != nil {
			return kerr.UnknownTopicOrPartition // the client asks again
		}
		err = a.createAtController(ctx, controller.NewTopic{Name: name, Partitions: -1, Replication: -1}, req.Sender())
	}
	if err == nil {
		return nil
	}
	tooFewBrokers := errors.Is(err, kerr.InvalidReplicationFactor)
	remote := !a.control.Seated()
	if (remote || tooFewBrokers) && a.createFailures.Allow() { // a Metadata response has no message
		a.logger.Warn("the controller did not make a topic", "topic", name, "error", err)
	}
	if tooFewBrokers {
		a.refusals.Add(req, refusal.Refusal{
			Request: refusal.AutoCreation, Reason: refusal.TooFewBrokers, Topic: name, Error: *kafkaerr.Message(err),
		})
	}
	if remote || tooFewBrokers || errors.Is(err, kerr.CoordinatorNotAvailable) {
		return kerr.UnknownTopicOrPartition // as in Kafka; the client retries until the topic is there
	}
	return err
}

// createAtController creates a topic unless it exists, here or at the broker that is the controller.
func (a *Admin) createAtController(ctx context.Context, t controller.NewTopic, by slog.Attr) error {
	if !a.control.Seated() {
		return a.askController(ctx, t, by)
	}
	err := a.createIfMissing(ctx, t, by)
	if err == nil {
		a.AwaitBrokers(ctx) // the client is about to be sent to the new leaders
	}
	return err
}

func (a *Admin) createIfMissing(ctx context.Context, t controller.NewTopic, by slog.Attr) error {
	if err := a.prepareInternal(&t); err != nil {
		return err
	}
	results, err := a.create(ctx, []controller.NewTopic{t}, false, "automatic", true, by)
	if err == nil && kafkaerr.Of(results[0].Err) != kerr.TopicAlreadyExists {
		err = results[0].Err
	}
	return err
}

// askController asks the controller, which is another broker, to create a topic unless it exists.
func (a *Admin) askController(ctx context.Context, t controller.NewTopic, by slog.Attr) error {
	id := a.cluster.Snapshot().Controller
	if id < 0 || id == a.replicas.NodeID() {
		return fmt.Errorf("no controller is known to make topic %s: %w", t.Name, kerr.CoordinatorNotAvailable)
	}
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	kresp, err := a.peers.Request(ctx, id, withOrigin(createTopicRequest(t), by))
	if err != nil {
		return fmt.Errorf("asking the controller to make topic %s: %w: %w", t.Name, err, kerr.CoordinatorNotAvailable)
	}
	resp, ok := kresp.(*kmsg.CreateTopicsResponse)
	if !ok || len(resp.Topics) != 1 {
		return fmt.Errorf("controller %d does not answer for topic %s: %w", id, t.Name, kerr.CoordinatorNotAvailable)
	}
	switch rejection := kerr.TypedErrorForCode(resp.Topics[0].ErrorCode); rejection {
	case nil:
		// Apache Kafka knows only this broker as the sender.
		a.logger.Info("asked the controller for a topic", "topic", t.Name, "controller", id, by)
		return nil
	case kerr.TopicAlreadyExists:
		return nil
	default:
		var cause error = rejection
		if message := resp.Topics[0].ErrorMessage; message != nil && *message != "" {
			cause = kafkaerr.New(rejection, "%s", *message)
		}
		// The first of the two errors is the one that clients get.
		return fmt.Errorf("controller %d refuses to make topic %s: %w: %w",
			id, t.Name, kerr.CoordinatorNotAvailable, cause)
	}
}

func createTopicRequest(t controller.NewTopic) *kmsg.CreateTopicsRequest {
	one := kmsg.NewCreateTopicsRequestTopic()
	one.Topic, one.NumPartitions, one.ReplicationFactor = t.Name, t.Partitions, t.Replication
	for key, value := range t.Config {
		c := kmsg.NewCreateTopicsRequestTopicConfig()
		c.Name, c.Value = key, value
		one.Configs = append(one.Configs, c)
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = []kmsg.CreateTopicsRequestTopic{one}
	req.TimeoutMillis = int32(cluster.RequestTimeout.Milliseconds())
	return req
}
