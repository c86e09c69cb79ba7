package repair

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/replication/election"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/files/osfile"
	"gregor/internal/problem/advice"
	"gregor/log"
)

// checkInterval is how often suspended replicas are looked at. It is also the least time that one stays suspended, in
// which a leader's last request to add it to the ISR is decided.
const checkInterval = time.Second

// run has no timer while no replica is suspended or has an unproven log start.
func (r *Repairer) run(ctx context.Context) {
	job := r.config.Jobs.Job(jobs.Spec{
		Symptom: "a replica cannot be repaired yet", Fix: jobs.FixPartitions, Command: jobs.ListBrokers(),
	})
	var next <-chan time.Time
	for {
		if len(r.suspended)+len(r.unproven) == 0 {
			job.Forget()
		} else if next == nil {
			next = time.After(checkInterval)
		}
		select {
		case <-ctx.Done():
			return
		case <-r.wake:
			if r.checkReports() {
				next = nil
			}
		case call := <-r.calls:
			call(ctx)
		case <-next:
			next = nil
			_ = job.Do(ctx, func(ctx context.Context) error { return errors.Join(r.checkSuspended(ctx), r.checkStarts()) })
		}
	}
}

// checkReports suspends the reported replicas that can be spared, and returns whether there were any.
func (r *Repairer) checkReports() (suspended bool) {
	r.mu.Lock()
	reported := r.reported
	r.reported = map[*replica.Partition]error{}
	r.mu.Unlock()
	for p, damage := range reported {
		if r.suspendDamaged(p, damage) {
			suspended = true
		}
	}
	if suspended {
		r.config.NotifyController()
	}
	return suspended
}

// suspendDamaged suspends a replica unless the partition depends on it. Part of a log is better than none.
func (r *Repairer) suspendDamaged(p *replica.Partition, damage error) bool {
	defer r.config.Replicas.Locks().Lock(p.Topic.Name)()
	if r.find(p.Topic.Name, p.Index) != p {
		return false
	}
	if errors.Is(damage, log.ErrOffline) {
		return r.suspendVanished(p)
	}
	l, live := p.Leadership(), r.config.Cluster.Snapshot()
	others := slices.DeleteFunc(slices.Clone(l.ISR), func(id int32) bool {
		return id == r.nodeID || !live.IsLive(id) || slices.Contains(l.Offline, id)
	})
	needed := p.MinISR()
	if len(p.StartWitnesses()) > 0 {
		needed = 1 // the empty replicas can only join under another leader
	}
	symptom := "replica is damaged"
	if errors.Is(damage, syscall.EIO) {
		symptom = "replica cannot be read" // its bytes may be intact
	}
	if !l.Active() || slices.Contains(l.ISR, r.nodeID) && len(others) < needed {
		if r.noSuccessor.Allow() {
			r.logger.Error(symptom+", but the other in-sync replicas are too few to do without it; "+
				"it serves what it can read", "partition", p.ID().String(), "error", damage,
				"fix", AwaitRebuild(p).String())
		}
		return false
	}
	r.logger.Error(symptom+" and leaves the ISR; it will be copied from another replica",
		"partition", p.ID().String(), "error", damage)
	r.suspend(&faultyReplica{id: p.ID(), topicID: p.Topic.ID, kind: damagedInUse, cause: damage})
	return true
}

// AwaitRebuild says what the rebuild of a replica waits for.
func AwaitRebuild(p *replica.Partition) advice.Text {
	const wait = "the replica is rebuilt as soon as the other in-sync replicas meet min.insync.replicas without it"
	others := len(p.Leadership().Replicas) - 1
	if others < 1 || others >= p.MinISR() {
		return advice.Text{wait}
	}
	lower := advice.Command("topic alter", advice.Operand(p.Topic.Name),
		"-c", fmt.Sprint("min.insync.replicas=", others))
	return advice.Textf("%s; the partition has too few replicas for that, so run %s and set it back afterwards",
		wait, lower)
}

// suspend takes a replica out of service. The caller holds the topic's lock.
func (r *Repairer) suspend(l *faultyReplica) {
	r.suspended[l.id] = l
	r.config.Replicas.Suspend(l.id, l.cause)
}

// find returns a partition of the catalog, or nil.
func (r *Repairer) find(topic string, index int32) *replica.Partition {
	if t := r.catalog.ByName(topic); t != nil {
		return t.Partition(index)
	}
	return nil
}

// checkSuspended resumes the replicas that need not stay suspended.
func (r *Repairer) checkSuspended(ctx context.Context) error {
	before := len(r.suspended)
	errs := []error{r.admitLate(ctx), r.handOver(ctx, r.suspended)}
	for _, l := range r.suspended {
		if ctx.Err() == nil && l.kind != unavailable && r.mayHaveChanged(l) {
			errs = append(errs, r.tryResume(ctx, l))
		}
	}
	if len(r.suspended) < before {
		r.config.NotifyController()
	}
	return errors.Join(errs...)
}

// mayHaveChanged spares ZooKeeper the reads for replicas that wait for an operator, of which there can be thousands.
func (r *Repairer) mayHaveChanged(l *faultyReplica) bool {
	p := r.find(l.id.Topic, l.id.Partition)
	if p == nil || l.kind == damagedInUse {
		return true
	}
	known := p.Leadership()
	return known.Deleting || !replica.SameID(p.Topic.ID, l.topicID) ||
		!slices.Contains(known.ISR, r.nodeID) && !r.awaitsLeader(l, known.Leader)
}

// awaitsLeader reports whether a log that has lost segments stays in place because nobody can replace it yet. The other
// replicas may lack other segments, and an empty log could win an unclean election.
func (r *Repairer) awaitsLeader(l *faultyReplica, leader int32) bool {
	return l.kind == incomplete && !r.config.Cluster.Snapshot().IsLive(leader)
}

// tryResume decides by the stored state, because what the controller has sent may be out of date.
func (r *Repairer) tryResume(ctx context.Context, l *faultyReplica) error {
	if err := r.config.Tree.Sync(ctx); err != nil {
		return err
	}
	state, err := r.readState(ctx, l.id)
	if err != nil {
		return err
	}
	deleted, err := r.isDeleted(ctx, l.id.Topic, l.topicID)
	if err != nil {
		return err
	}
	defer r.config.Replicas.Locks().Lock(l.id.Topic)()
	switch {
	case deleted: // a suspended replica would hold up the deletion
	case !election.Electable(state, r.nodeID):
		if r.awaitsLeader(l, state.Leader) {
			return nil
		}
		if err := r.release(l); err != nil {
			return err
		}
	case slices.Contains(state.ELR, r.nodeID) && (l.kind != damagedInUse || state.Leader != replica.NoLeader):
		// The controller keeps an offline replica eligible. It is released at the next check.
		next, _ := election.Restarted(state, r.nodeID, election.Lost, nil)
		return r.storeAndNotify(ctx, l.id, state.Version, next)
	case l.kind == damagedInUse && state.Leader == replica.NoLeader:
		r.logger.Error("no other replica has taken over from a damaged one, which serves what it can read again",
			"partition", l.id.String(), "error", l.cause)
	default:
		return nil
	}
	r.setAwaited(l.id, false)
	delete(r.suspended, l.id)
	r.config.Replicas.Resume(l.id)
	return nil
}

// suspendVanished suspends a replica whose log has gone offline because its files were removed, and reports whether it
// did. Unlike a damaged log, it cannot serve the partition in any case. The caller holds the topic's lock.
func (r *Repairer) suspendVanished(p *replica.Partition) bool {
	dir, found := r.config.Dirs.Get(p.ID())
	if !found || dir.Log() == nil || !osfile.Vanished(dir.Log().Err()) || r.suspended[p.ID()] != nil {
		return false
	}
	r.suspend(&faultyReplica{id: p.ID(), topicID: p.Topic.ID, kind: unreadable, cause: dir.Log().Err()})
	return true
}
