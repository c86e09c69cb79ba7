package activecontroller

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/controlplane/topics"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/election"
	"gregor/internal/meta"
	"gregor/log/logdir"
)

const reassignmentComplete = "reassignment complete"

// Reassign implements topics.Assigner.
func (c *Controller) Reassign(ctx context.Context, wanted []meta.Reassignment, keepFactor bool) ([]error, error) {
	t, err := c.activeTerm()
	if err != nil {
		return nil, err
	}
	return t.reassign(ctx, wanted, keepFactor), nil
}

func (t *term) reassign(ctx context.Context, wanted []meta.Reassignment, keepFactor bool) []error {
	requests := make([]*request, len(wanted))
	for i, w := range wanted {
		t.noteRequested(w)
		id := logdir.TopicPartition{Topic: w.Topic, Partition: w.Partition}
		requests[i] = &request{TopicPartition: id, reason: "reassignment requested", rule: moveTo(w.Replicas, keepFactor)}
		if w.Replicas == nil {
			requests[i].reason, requests[i].rule = "reassignment cancelled", election.Cancel
		}
	}
	return t.submitPlanned(ctx, requests, t.prepareTransfer)
}

func moveTo(target []int32, keepFactor bool) rule {
	return func(p controller.Partition, c election.Conditions) (controller.Partition, error) {
		next, err := election.Reassign(p, target, c)
		if factor := len(election.Target(p)); err == nil && keepFactor && len(target) != factor {
			return p, kafkaerr.New(kerr.InvalidReplicationFactor, "The replication factor is changed from %d to %d. "+
				"Name %d brokers, or allow the replication factor to change.", factor, len(target), factor)
		}
		return next, err
	}
}

// Reassignments implements topics.Assigner.
func (c *Controller) Reassignments() (all []topics.Reassignment, err error) {
	t, err := c.activeTerm()
	if err != nil {
		return nil, err
	}
	t.mu.Lock()
	for name, partitions := range t.reassigning {
		for n, p := range partitions {
			all = append(all, topics.Reassignment{
				Topic: name, Partition: n, Replicas: p.Replicas, Adding: p.Adding, Removing: p.Removing,
			})
		}
	}
	t.mu.Unlock()
	slices.SortFunc(all, func(a, b topics.Reassignment) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return all, nil
}

// trackReassignments remembers which partitions of a topic are being reassigned. The caller holds the topic's lock.
func (t *term) trackReassignments(name string, partitions []controller.Partition) {
	moving := map[int32]controller.Partition{}
	for n, p := range partitions {
		if election.Reassigning(p) {
			moving[int32(n)] = p
		}
	}
	if len(moving) > 0 {
		t.health.Refresh() // this may be the first partition with several replicas
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.reassigning[name] != nil {
		t.events.Notify(meta.ReassignmentPath) // a tool's reassignment may have ended
	}
	if t.reassigning[name] = moving; len(moving) == 0 {
		delete(t.reassigning, name)
	}
}

// completeReassignments starts to complete the reassignments of the named topics that wait only for their leaders to
// move.
func (t *term) completeReassignments(names []string) {
	var requests []*request
	for _, name := range names {
		known := t.catalog.ByName(name)
		if known == nil || !t.isReassigning(name) {
			continue
		}
		for p := range t.cachedPartitions(known) {
			if _, ok := election.Complete(p.state, p.conditions); ok && !t.completing[p.id] {
				t.completing[p.id] = true
				requests = append(requests, &request{TopicPartition: p.id, reason: reassignmentComplete, rule: complete})
			}
		}
	}
	if len(requests) == 0 {
		return
	}
	t.running.Go(func() {
		errs := t.submitPlanned(t.ctx, requests, t.insistOnTransfer)
		t.post(func() {
			var again []string // they may have been ready again while they were still marked
			for i, r := range requests {
				delete(t.completing, r.TopicPartition)
				if errs[i] == nil {
					again = append(again, r.Topic)
				}
			}
			t.completeReassignments(slices.Compact(again))
		})
	})
}

func complete(p controller.Partition, c election.Conditions) (controller.Partition, error) {
	next, _ := election.Complete(p, c)
	return next, nil
}

func (t *term) isReassigning(name string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.reassigning[name] != nil
}

// isMovingTo reports whether a reassignment is in progress.
func (t *term) isMovingTo(r meta.Reassignment) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	p, ok := t.reassigning[r.Topic][r.Partition]
	return ok && slices.Equal(election.Target(p), r.Replicas)
}
