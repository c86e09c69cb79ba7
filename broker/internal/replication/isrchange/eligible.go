package isrchange

import (
	"context"
	"maps"
	"slices"

	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/replication/election"
	"gregor/broker/internal/replication/isr"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/limits/backoff"
)

// syncer is a tree that several brokers share, whose reads may lag. No other has eligible leader replicas.
type syncer interface {
	Sync(context.Context) error
}

func (s *Sender) exclude(p *replica.Partition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.excluding[p] = struct{}{}
	signal(s.excludeNow)
}

// storeExclusions has its own goroutine, because producers wait for it and the controller may be slow to respond to
// proposals. A partition whose exclusion fails asks again at its next check.
func (s *Sender) storeExclusions(ctx context.Context, tree syncer) {
	job := s.config.Jobs.Job(jobs.Spec{
		Symptom: "the eligible leader replicas cannot be checked, and producers with acks=all have to wait",
		Fix:     jobs.FixMetadata,
	})
	job.Run(ctx, jobs.Schedule{Wake: s.excludeNow}, func(ctx context.Context) (err error) {
		for chunk := range slices.Chunk(s.takeExclusions(), partitionsPerWrite) {
			if err = s.excludeAll(ctx, tree, chunk); err != nil {
				break
			}
		}
		_ = backoff.Sleep(ctx, minBackoff)
		return err
	})
}

func (s *Sender) takeExclusions() (visits []visit) {
	s.mu.Lock()
	due := slices.Collect(maps.Keys(s.excluding))
	clear(s.excluding)
	s.mu.Unlock()
	for _, p := range due {
		if e := p.PendingExclusion(); e.Replicas != nil {
			state := &isr.Proposal{LeaderEpoch: e.LeaderEpoch, PartitionEpoch: e.PartitionEpoch}
			visits = append(visits, visit{change: change{state, p}, action: exclude, excluded: e.Replicas})
		}
	}
	return visits
}

// excludeAll nearly always only reads: the controller has emptied the ELR unless min.insync.replicas has been lowered.
func (s *Sender) excludeAll(ctx context.Context, tree syncer, visits []visit) error {
	states, err := s.read(ctx, visits)
	if err == nil && lags(visits, states) {
		if err = tree.Sync(ctx); err == nil {
			states, err = s.read(ctx, visits)
		}
	}
	if err == nil {
		err = s.write(ctx, visits, states)
	}
	if err != nil {
		return err
	}
	for i, v := range visits {
		if listsAny(&states[i], v.excluded) {
			s.adopt(v.change, &states[i]) // it has changed since, so it was not written
			continue
		}
		if states[i].LeaderEpoch == v.LeaderEpoch {
			s.adopt(v.change, &states[i])
		}
		v.partition.Excluded(replica.Exclusion{
			LeaderEpoch: v.LeaderEpoch, PartitionEpoch: v.PartitionEpoch, Replicas: v.excluded,
		})
	}
	return nil
}

// lags reports whether a state was read that is older than the one that its leader has.
func lags(visits []visit, states []storedState) bool {
	for i, v := range visits {
		if !states[i].found || states[i].Version < v.PartitionEpoch {
			return true
		}
	}
	return false
}

func listsAny(stored *storedState, ids []int32) bool {
	return stored.found && slices.ContainsFunc(ids, func(id int32) bool { return slices.Contains(stored.ELR, id) })
}

// applyProposal changes the ISR of a stored state. Those that leave do not become eligible: only the controller knows
// whether their brokers would give that up after a loss of records.
func applyProposal(stored *storedState, c change) {
	stored.Replicas = c.partition.Leadership().Replicas
	left := slices.DeleteFunc(slices.Clone(stored.ISR), func(id int32) bool { return slices.Contains(c.ISR, id) })
	conditions := election.Conditions{MinISR: c.partition.MinISR(), Legacy: left}
	stored.Partition = conditions.ChangeISR(stored.Partition, c.ISR)
	stored.Recovering = false
}

// leavesForLoss reports whether a change removes a follower that lacks committed records. AlterPartition cannot say
// that, and the controller might keep the follower eligible.
func leavesForLoss(c change) bool {
	belowMinISR := len(c.ISR) < c.partition.MinISR()
	return belowMinISR && slices.Contains(slices.Collect(maps.Values(c.Leaving)), isr.LostRecords)
}
