package activecontroller

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/replication/election"
	"gregor/internal/limits/backoff"
	"gregor/log/logdir"
)

// Elect implements topics.Assigner.
func (c *Controller) Elect(ctx context.Context, unclean bool, partitions []logdir.TopicPartition) ([]error, error) {
	if unclean {
		return c.ElectUnclean(ctx, election.NoLeader, partitions)
	}
	t, err := c.activeTerm()
	if err != nil {
		return nil, err
	}
	return t.electLeaders(ctx, partitions, preferred, "preferred election requested"), nil
}

// ElectUnclean implements topics.Assigner.
func (c *Controller) ElectUnclean(ctx context.Context, leader int32, partitions []logdir.TopicPartition) ([]error, error) {
	t, err := c.activeTerm()
	if err != nil {
		return nil, err
	}
	logs := t.gatherLogs(ctx, partitions)
	unclean := func(id logdir.TopicPartition) rule {
		return func(p controller.Partition, c election.Conditions) (controller.Partition, error) {
			c.Logs = logs[id]
			return election.UncleanTo(leader)(p, c)
		}
	}
	return t.electLeaders(ctx, partitions, unclean, "unclean election requested"), nil
}

// RaiseEpochs implements topics.Assigner.
func (c *Controller) RaiseEpochs(ctx context.Context, epoch int32, partitions []logdir.TopicPartition) ([]error, error) {
	t, err := c.activeTerm()
	if err != nil {
		return nil, err
	}
	raise := func(p controller.Partition, _ election.Conditions) (controller.Partition, error) {
		p.LeaderEpoch = max(p.LeaderEpoch, epoch)
		return p, nil
	}
	requests := make([]*request, len(partitions))
	for i, id := range partitions {
		requests[i] = &request{TopicPartition: id, reason: "topic restored or failed over", rule: raise}
	}
	return t.submit(ctx, requests), nil
}

func preferred(logdir.TopicPartition) rule { return election.Preferred }

// electLeaders returns a result for each partition. Those that need no election cost no reading of the tree.
func (t *term) electLeaders(
	ctx context.Context, partitions []logdir.TopicPartition, ruleOf func(logdir.TopicPartition) rule, reason string,
) []error {
	brokers := t.statuses()
	errs := make([]error, len(partitions))
	var requests []*request
	var positions []int
	for i, id := range partitions {
		elect := ruleOf(id)
		if p, ok := t.lookUp(id, brokers); ok {
			if _, errs[i] = elect(p.state, p.conditions); errors.Is(errs[i], kerr.ElectionNotNeeded) {
				continue
			}
		}
		requests, positions = append(requests, &request{TopicPartition: id, reason: reason, rule: elect}), append(positions, i)
	}
	for i, err := range t.submitPlanned(ctx, requests, t.prepareTransfer) {
		errs[positions[i]] = err
	}
	return errs
}

// firstBalanceCheck is how long a new controller waits before it checks the balance, as in Kafka.
const firstBalanceCheck = 5 * time.Second

// balanceLeaders carries out auto.leader.rebalance.enable until the term ends.
func (t *term) balanceLeaders() {
	settings := t.settings().Replication
	if !settings.AutoLeaderRebalance {
		return
	}
	interval := settings.ImbalanceCheckInterval
	job := t.jobs.Job(jobs.Spec{
		Symptom: "partitions do not return to their preferred leaders", Fix: jobs.FixMetadata, Quiet: jobs.ClusterGrace,
	})
	defer job.Forget()
	// A transfer pauses producers, so a partition that fails waits for the next check.
	for wait := min(firstBalanceCheck, interval); backoff.Sleep(t.ctx, wait) == nil; wait = interval {
		_ = job.Do(t.ctx, func(ctx context.Context) error {
			errs := t.electLeaders(ctx, t.imbalanced(int(settings.ImbalancePercentage)), preferred, "automatic leader balance")
			if slices.Contains(errs, nil) {
				return nil // the balance has improved
			}
			return cmp.Or(errs...)
		})
	}
}

// imbalanced returns the partitions that can go back to preferred leaders which lack more than a percentage of theirs.
func (t *term) imbalanced(percentage int) (partitions []logdir.TopicPartition) {
	all := t.cachedPartitions(t.catalog.All()...)
	var balance election.Balance
	for p := range all {
		balance.Add(p.state)
	}
	for p := range all {
		if election.Reassigning(p.state) || !balance.Exceeds(p.state.Replicas[0], percentage) {
			continue
		}
		if _, err := election.Preferred(p.state, p.conditions); err == nil {
			partitions = append(partitions, p.id)
		}
	}
	return partitions
}
