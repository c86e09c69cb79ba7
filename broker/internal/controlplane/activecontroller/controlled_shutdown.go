package activecontroller

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/controlplane/controlapi"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/election"
	"gregor/broker/internal/replication/replica"
)

// ControlledShutdown (key 7), versions 0 to 3: a broker that is about to stop asks the controller to move its
// leaderships, and is told which remain. Partitions with one replica are not listed, because nobody else could lead
// them. The broker leaves the ISRs and stops following. Until its registration ends it may not join an ISR again.

func (c *Controller) handleControlledShutdown(
	ctx context.Context, req api.Request, r *kmsg.ControlledShutdownRequest,
) kmsg.Response {
	if err := req.Check(api.ClusterAction, api.Cluster()); err != nil {
		resp := kmsg.NewPtrControlledShutdownResponse()
		resp.ErrorCode = kafkaerr.Code(err)
		return resp
	}
	return c.ControlledShutdown(ctx, r)
}

// ControlledShutdown serves a request of this broker or another. It waits for the event goroutine.
func (c *Controller) ControlledShutdown(
	ctx context.Context, r *kmsg.ControlledShutdownRequest,
) *kmsg.ControlledShutdownResponse {
	resp := kmsg.NewPtrControlledShutdownResponse()
	broker, err := c.checkShutdown(r)
	if t := c.term.Load(); err == nil && t != nil { // until there is a term, all leaderships remain
		err = t.drain(ctx, broker)
	}
	if errors.Is(err, controller.ErrNotController) {
		err = fmt.Errorf("broker %d is not the controller: %w", c.nodeID, kerr.StaleControllerEpoch)
	}
	if err != nil {
		if c.shutdownRejections.Allow() {
			c.logger.Warn("controlled shutdown of a broker is refused", "broker", r.BrokerID, "error", err)
		}
		resp.ErrorCode = kafkaerr.Code(err)
		return resp
	}
	for _, t := range c.catalog.All() {
		for _, p := range t.Partitions() {
			if l := p.Leadership(); l.Leader == r.BrokerID && len(l.Replicas) > 1 {
				left := kmsg.NewControlledShutdownResponsePartitionsRemaining()
				left.Topic, left.Partition = t.Name, p.Index
				resp.PartitionsRemaining = append(resp.PartitionsRemaining, left)
			}
		}
	}
	c.logger.Info("broker is about to stop",
		"broker", r.BrokerID, "replicated partitions that it still leads", len(resp.PartitionsRemaining))
	return resp
}

// checkShutdown returns the registration of the request's sender.
func (c *Controller) checkShutdown(r *kmsg.ControlledShutdownRequest) (*cluster.Broker, error) {
	if err := c.control.RequireActive(); err != nil {
		return nil, err
	}
	v := c.cluster.Snapshot()
	i, live := v.Find(r.BrokerID)
	if !live {
		return nil, fmt.Errorf("broker %d does not live: %w", r.BrokerID, kerr.BrokerNotAvailable)
	}
	// Kafka accepts a higher epoch, but that may be from a broker of another cluster. One of this cluster asks again.
	if known := v.Brokers[i].Epoch; r.BrokerEpoch != controlapi.NoBrokerEpoch && r.BrokerEpoch != known {
		return nil, fmt.Errorf("broker %d has epoch %d, not %d: %w", r.BrokerID, known, r.BrokerEpoch, kerr.StaleBrokerEpoch)
	}
	return &v.Brokers[i], nil
}

// drain marks a broker as shutting down, and waits until election.Failover has been applied to its partitions.
func (t *term) drain(ctx context.Context, broker *cluster.Broker) error {
	t.mu.Lock()
	t.stopping[broker.ID] = broker.Epoch
	t.mu.Unlock()
	t.announcer.ShuttingDown(broker.ID, broker.Epoch)

	unchanged := func(p controller.Partition, _ election.Conditions) (controller.Partition, error) { return p, nil }
	var requests []*request
	for p := range t.cachedPartitions(t.catalog.All()...) {
		// This broker stops following when a topic is applied, so it also needs those whose ISR it has left already.
		concerned := slices.Contains(p.state.ISR, broker.ID) ||
			broker.ID == t.nodeID && slices.Contains(p.state.Replicas, broker.ID)
		if concerned && len(p.state.Replicas) > 1 {
			requests = append(requests, &request{TopicPartition: p.id, rule: unchanged})
		}
	}
	for _, err := range t.submit(ctx, requests) {
		if err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
			return err
		}
	}
	return nil
}

// isStopping reports whether a broker has asked for a controlled shutdown under the given registration.
func (t *term) isStopping(id int32, epoch int64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	asked, ok := t.stopping[id]
	return ok && asked == epoch
}

// stopFollowing does for this broker what peers.Announcer.ShuttingDown does for the others. The caller holds the locks
// of the topics.
func (t *term) stopFollowing(names []string) {
	if t.statuses()[t.nodeID] != election.Stopping {
		return
	}
	var stops []replica.Stop
	for _, name := range names {
		known := t.catalog.ByName(name)
		if known == nil {
			continue
		}
		for _, p := range known.Partitions() {
			if p.Log != nil && !slices.Contains(p.Leadership().ISR, t.nodeID) {
				stops = append(stops, replica.Stop{TopicPartition: p.ID(), Epoch: replica.NoEpoch})
			}
		}
	}
	t.replicas.StopReplicas(stops) // only an offline replica fails, and that does not follow
}
