package scrub

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/prose"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/limits/backoff"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
	"gregor/internal/protocol"
	"gregor/log/logdir"
)

// remoteRecheckInterval is the pause between two checks of a partition with damage in the store. Requests cost money.
const remoteRecheckInterval = time.Hour

// remoteState is kept for a partition whose objects are damaged, or could not be checked.
type remoteState struct {
	damaged int                   // segments
	last    protocol.ScrubFinding // the one with the highest offsets, whose advice covers the others
	due     time.Time
	retry   backoff.Backoff
	err     error
}

// checkRemote checks the objects of a partition that this broker leads, or in which it has found damage as the leader.
func (s *Scrubber) checkRemote(ctx context.Context, p *replica.Partition) ([]protocol.ScrubFinding, error) {
	s.mu.Lock()
	state, known := s.remote[p.ID()]
	s.mu.Unlock()
	if s.VerifyRemote == nil || !known && !p.Leadership().IsLeader {
		return nil, nil
	}
	findings, err := s.VerifyRemote(ctx, p)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if err != nil {
		state.err = fmt.Errorf("in the remote store: %w", err)
		state.due = time.Now().Add(state.retry.Next(time.Second, recheckInterval))
		s.setRemote(p.ID(), state)
		return nil, state.err
	}
	now := remoteState{due: time.Now().Add(remoteRecheckInterval)}
	for _, f := range findings {
		if !f.Repaired {
			now.damaged++
			now.last = f
		}
	}
	s.setRemote(p.ID(), now)
	if now.damaged > state.damaged {
		s.logger.Error("segments in the remote store cannot be read; gregor cluster scrub lists them", "partition", p.ID().String(),
			"segments", now.damaged, "object", now.last.File, "error", now.last.Error,
			"command", advice.Command("cluster scrub", advice.Operand(p.Topic.Name)))
	}
	if now.damaged != state.damaged {
		s.saveProgress()
	}
	return findings, nil
}

func (s *Scrubber) setRemote(id logdir.TopicPartition, state remoteState) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if state.damaged == 0 && state.err == nil {
		delete(s.remote, id)
	} else {
		s.remote[id] = state
		s.remoteChanged.Wake()
	}
}

func (s *Scrubber) remoteStates() map[logdir.TopicPartition]remoteState {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.remote)
}

// runRemoteRechecks checks the partitions that have a remoteState again.
func (s *Scrubber) runRemoteRechecks(ctx context.Context) {
	job := s.config.Jobs.Job(jobs.Spec{
		Symptom: "objects in the remote store cannot be checked",
		Fix:     "check the store, and that the broker may list and get its objects",
		Quiet:   jobs.LocalGrace,
	})
	for ctx.Err() == nil {
		states := s.remoteStates()
		var failure error
		for id, state := range states {
			if p := s.find(id.Topic, id.Partition); p == nil || s.VerifyRemote == nil {
				s.setRemote(id, remoteState{})
			} else if time.Now().After(state.due) {
				_, state.err = s.checkRemote(ctx, p)
			}
			failure = cmp.Or(failure, state.err)
		}
		job.Report(failure)
		if len(states) > 0 {
			_ = backoff.Sleep(ctx, time.Second) // the loop ends with the context
			continue
		}
		select {
		case <-ctx.Done():
		case <-s.remoteChanged:
		}
	}
}

func (s *Scrubber) remoteProblems() (all []problem.Problem) {
	for id, state := range s.remoteStates() {
		p, f := s.find(id.Topic, id.Partition), &state.last
		if state.damaged == 0 || p == nil || f.LastOffset < p.Log.StartOffset() {
			continue
		}
		all = append(all, problem.Problem{
			Kind: problem.RemoteObjectDamaged, Subject: problem.Topic(id.Topic), Fix: f.Fix, Advice: f.Advice,
			Cause: fmt.Sprintf("partition %s has %s, the last at offsets %d to %d, where %s: %s",
				id, prose.Count(state.damaged, "unreadable segment"), f.FirstOffset, f.LastOffset, f.Error, f.File),
		})
	}
	slices.SortFunc(all, func(a, b problem.Problem) int { return cmp.Compare(a.Cause, b.Cause) })
	return all[:min(len(all), maxNamed)]
}
