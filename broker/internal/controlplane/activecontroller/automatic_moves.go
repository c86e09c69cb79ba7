package activecontroller

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/controlplane/automove"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/diskwatch"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/election"
	"gregor/internal/meta"
	"gregor/internal/protocol/placement"
	"gregor/log/logdir"
)

// ForMoves returns what package automove needs of the controller, or nil unless c is active.
func (c *Controller) ForMoves() automove.Controller {
	t, err := c.activeTerm()
	if err != nil {
		return nil
	}
	return moveSource{t}
}

// moveSource implements automove.Controller. It takes no topic lock, so it delays no election.
type moveSource struct{ t *term }

func (s moveSource) Brokers() (brokers []automove.Broker) {
	statuses := s.t.statuses()
	for _, b := range s.t.live.Load().Brokers {
		full := s.t.health.Storage(b.ID).Level == diskwatch.Full
		fit := statuses[b.ID] == election.Healthy && (full || s.t.health.Fit(b.ID))
		brokers = append(brokers, automove.Broker{ID: b.ID, Rack: b.Node.Rack, Fit: fit, Full: full})
	}
	return brokers
}

func (s moveSource) Partitions() (all []automove.Partition) {
	// The catalog changes before this map does. In this order, a reassignment that is missing has really ended.
	s.t.mu.Lock()
	reassigning := maps.Clone(s.t.reassigning)
	s.t.mu.Unlock()
	topics, count := s.t.catalog.All(), 0
	for _, topic := range topics {
		count += len(topic.Partitions())
	}
	all = make([]automove.Partition, 0, count)
	for _, topic := range topics {
		oldFormat := topic.Config().Magic < 2
		for _, p := range topic.Partitions() {
			l := p.Leadership()
			out := automove.Partition{Leader: l.Leader, Offline: l.Offline, OldFormat: oldFormat}
			out.ID, out.Replicas, out.ISR = placement.ID{Topic: topic.Name, Partition: p.Index}, l.Replicas, l.ISR
			if moving, ok := reassigning[topic.Name][p.Index]; ok {
				out.Replicas, out.Adding, out.Removing = election.Target(moving), moving.Adding, moving.Removing
			}
			if len(out.Replicas) > 0 {
				all = append(all, out)
			}
		}
	}
	return all
}

func (s moveSource) TakeRequests() (requests automove.Requests) {
	s.t.mu.Lock()
	defer s.t.mu.Unlock()
	requests, s.t.requested = s.t.requested, requests
	return requests
}

// noteRequested records an operator's reassignment, which may be over before package automove looks again.
func (t *term) noteRequested(w meta.Reassignment) {
	p, ok := t.lookUp(logdir.TopicPartition{Topic: w.Topic, Partition: w.Partition}, nil)
	unknown := func(id int32) bool { return !t.live.Load().IsLive(id) && !slices.Contains(p.state.Replicas, id) }
	if !ok || slices.ContainsFunc(w.Replicas, unknown) {
		return // it will be rejected
	}
	adding := func(id int32) bool { return slices.Contains(p.state.Adding, id) }
	t.mu.Lock()
	defer t.mu.Unlock()
	t.requested.Add(slices.DeleteFunc(slices.Clone(p.state.Replicas), adding), w.Replicas)
}

func (s moveSource) Reassign(ctx context.Context, changes []automove.Change) []error {
	requests := make([]*request, len(changes))
	for i, c := range changes {
		id := logdir.TopicPartition{Topic: c.Topic, Partition: c.Partition}
		requests[i] = &request{TopicPartition: id, reason: c.Reason, rule: moveIfUnchanged(c)}
	}
	return s.t.submitPlanned(ctx, requests, s.t.prepareTransfer)
}

// moveIfUnchanged is decided from the stored partition, so a plan never overrides what has happened since it was made.
func moveIfUnchanged(change automove.Change) rule {
	return func(p controller.Partition, c election.Conditions) (controller.Partition, error) {
		switch target := election.Target(p); {
		case slices.Equal(target, change.To): // an earlier try was written
			return p, nil
		case p.Leader == election.NoLeader || election.Reassigning(p) != change.Moving || !slices.Equal(target, change.From):
			return p, kafkaerr.New(kerr.InvalidReplicaAssignment, "the partition has changed since the move was planned")
		}
		return election.Reassign(p, change.To, c)
	}
}
