package repair

import (
	"fmt"
	"slices"

	"gregor/broker/internal/replication/isr"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/problem"
	"gregor/log/logdir"
)

// Without a manifest, a log can only suspect that it lacks something. That is no reason to stop a partition.

// keepIfNeeded leaves a replica in service whose gaps may be those of compaction, unless enough other members of the
// ISR are running. Health names the gaps meanwhile.
func (r *Repairer) keepIfNeeded(one *local, registered []int32) {
	if one.faulty == nil || !one.faulty.suspected {
		return
	}
	dir, found := r.config.Dirs.Get(one.id)
	p := r.find(one.id.Topic, one.id.Partition)
	if !found || p == nil {
		return
	}
	others := slices.DeleteFunc(slices.Clone(one.state.ISR), func(id int32) bool {
		return id == r.nodeID || !slices.Contains(registered, id)
	})
	if len(others) < p.MinISR() {
		one.faulty, one.evidence = nil, r.runs.of(one.id)
		one.logEpoch, _ = dir.Log().LatestEpoch()
	}
}

// startUnproven is [log.Log.StartUnproven] for a partition that may have no log.
func (r *Repairer) startUnproven(id logdir.TopicPartition) (unproven bool, lacking error) {
	if dir, found := r.config.Dirs.Get(id); found && dir.Log() != nil && !dir.Log().NeedsRebuild() {
		return dir.Log().StartUnproven()
	}
	return false, nil
}

// watchStarts has checkStarts look at the replicas whose log starts are unproven.
func (r *Repairer) watchStarts(replicas []local) {
	for _, one := range replicas {
		if unproven, _ := r.startUnproven(one.id); unproven && !slices.Contains(r.unproven, one.id) {
			r.unproven = append(r.unproven, one.id)
		}
	}
}

// checkStarts acts on the comparisons that fetches have made: it stores the proven log starts, and has the replicas
// rebuilt that lack their oldest records.
func (r *Repairer) checkStarts() error {
	before := len(r.unproven)
	var problems []problem.Problem
	r.unproven = slices.DeleteFunc(r.unproven, func(id logdir.TopicPartition) bool {
		unproven, lacking := r.startUnproven(id)
		if p := r.find(id.Topic, id.Partition); lacking != nil && p != nil && r.suspended[id] == nil {
			if followersHaveNoMore(p) {
				p.Log.NoteDeletedBelow(p.Log.StartOffset())
				return false // the next check finds it proven
			}
			r.Rebuild(p, lacking)
			if len(problems) < maxProblems {
				problems = append(problems, r.describeLacking(p, lacking))
			}
		}
		return !unproven
	})
	r.mu.Lock()
	r.lacking = problems
	r.mu.Unlock()
	if len(r.unproven) == before {
		return nil
	}
	return r.config.Dirs.CheckpointStarts()
}

// followersHaveNoMore reports whether this broker leads p, and no other replica starts below it any more.
func followersHaveNoMore(p *replica.Partition) bool {
	l, followers := p.Leadership(), p.Followers()
	if !l.IsLeader || p.Log == nil || len(followers) < len(l.Replicas)-1 {
		return false
	}
	mayHaveMore := func(f isr.Follower) bool { return f.LogStart < p.Log.StartOffset() } // isr.Unknown is negative
	return !slices.ContainsFunc(followers, mayHaveMore)
}

func (r *Repairer) describeLacking(p *replica.Partition, lacking error) problem.Problem {
	return problem.Problem{
		Kind: problem.UnprovenLogStart, Subject: problem.Broker(r.nodeID), Detail: lacking.Error(),
		Cause: fmt.Sprintf("partition %s on broker %d lacks its oldest records, and nothing proves that they were "+
			"deleted on purpose", p.ID(), r.nodeID),
	}.WithFix("%s", AwaitRebuild(p))
}

// Problems is the health check for the replicas that lack their oldest records, and are still in service.
func (r *Repairer) Problems() []problem.Problem {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.lacking)
}
