package repair

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/decision"
	"gregor/broker/internal/replication/election"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/files/osfile"
	"gregor/internal/meta"
	"gregor/internal/problem"
	"gregor/internal/problem/advice"
	"gregor/log"
	"gregor/log/logdir"
)

// statesPerWrite keeps a transaction well below ZooKeeper's limit of 1 MiB.
const statesPerWrite = 500

var errMissing = errors.New("its log is in none of log.dirs")

// local is a replica on this broker of a partition that has others.
type local struct {
	id       logdir.TopicPartition
	faulty   *faultyReplica // nil if it has lost nothing
	evidence election.Evidence
	logEpoch int32 // the newest leader epoch in its log
	state    controller.Partition
}

// next returns the state that the partition must have before this broker registers, and whether that is a change.
func (one *local) next(self int32, registered []int32) (controller.Partition, bool) {
	next, changed := election.Restarted(one.state, self, one.evidence, registered)
	if stored := one.state.LeaderEpoch; stored >= 0 && stored < one.logEpoch {
		// The metadata is older than the log, and would give out epochs that have records already.
		next.LeaderEpoch, changed = one.logEpoch+1, true
	}
	return next, changed
}

// Prepare makes it safe to elect this broker. It must be called when the broker's earlier registration is gone and
// before the new one, and may be repeated. From then on the Repairer watches for damage.
func (r *Repairer) Prepare(ctx context.Context) error {
	r.halt() // runs only after an earlier call
	// A directory that stays is set aside below, and the replica manager tries again.
	_ = r.config.Replicas.RemoveDeletedTopics(ctx)
	replicas, err := r.readReplicas(ctx)
	if err != nil {
		return fmt.Errorf("reading the states of this broker's partitions: %w", err)
	}
	r.finishCreations(replicas)
	brokers, err := r.config.Metadata.Brokers(ctx)
	if err != nil {
		return fmt.Errorf("reading the registered brokers: %w", err)
	}
	registered := slices.Collect(maps.Keys(brokers))
	for chunk := range slices.Chunk(replicas, statesPerWrite) {
		if err := r.writeStates(ctx, chunk, registered); err != nil {
			return fmt.Errorf("updating the states of this broker's partitions: %w", err)
		}
	}
	r.rememberLost(replicas)
	if err := r.runs.begin(ctx); err != nil {
		return fmt.Errorf("recording the start of this broker: %w", err)
	}
	r.reportOutdated(replicas)
	r.watchStarts(replicas)
	var rebuilt []local
	for _, one := range replicas {
		if one.faulty != nil && r.settle(one) {
			rebuilt = append(rebuilt, one)
		}
	}
	r.reportRebuilt(rebuilt)
	r.start()
	return nil
}

// finishCreations gives empty logs to the replicas that the last run has ended before it could create them. They are
// then compared with the others as after any crash. If they left the ISR, a crash of all brokers would leave nobody
// to elect.
func (r *Repairer) finishCreations(replicas []local) {
	if !r.runs.showsLosses || r.catalog.MayLackTopics() {
		return // the logs may be on another disk, or have moved away since this metadata was current
	}
	var unfinished []*local
	var specs []logdir.Spec
	for i := range replicas {
		one := &replicas[i]
		if one.faulty == nil || one.faulty.kind != missing || !election.Electable(one.state, r.nodeID) {
			continue
		}
		// The trace is a topic id, which the topics of an old Kafka lack. A partition that is being moved may have had
		// one replica when it was lost, and then has no trace either.
		leavesTrace := one.faulty.topicID != [16]byte{} && len(one.state.Adding) == 0
		if leavesTrace && !r.config.Dirs.HadAtStart(one.id) {
			unfinished = append(unfinished, one)
			specs = append(specs, logdir.Spec{TopicPartition: one.id, TopicID: one.faulty.topicID})
		}
	}
	if len(specs) == 0 {
		return
	}
	// After an error they are all still missing, and leave their ISRs. The replica manager tries again, and reports it.
	_, _ = r.config.Dirs.Create(specs...)
	for _, one := range unfinished {
		*one = r.examine(one.id, one.faulty.topicID, one.state)
	}
}

// rememberLost leaves a trace of the replicas that have no log and are still electable. It precedes the new run, after
// which nothing else shows that a disk was replaced or left out.
func (r *Repairer) rememberLost(replicas []local) {
	var lost []logdir.Spec
	for _, one := range replicas {
		if _, found := r.config.Dirs.Get(one.id); !found && one.faulty != nil && election.Electable(one.state, r.nodeID) {
			lost = append(lost, logdir.Spec{TopicPartition: one.id, TopicID: one.faulty.topicID})
		}
	}
	r.runs.noteTraces(r.config.Dirs.Remember(lost...) == nil)
}

// reportRebuilt does not warn of a log that is missing on the usual disks, and of which they have no checkpoint. Its
// replica was created or moved while the broker was down. Nor does it warn of a missing log that a move is still
// adding, whose checkpoint may be that of an earlier replica.
func (r *Repairer) reportRebuilt(rebuilt []local) {
	lost := slices.DeleteFunc(slices.Clone(rebuilt), func(one local) bool {
		checkpointed, _ := r.config.Dirs.EndAtLastStop(one.id)
		isNew := slices.Contains(one.state.Adding, r.nodeID) || (!r.runs.newDirectory && checkpointed == 0)
		return one.faulty.kind == missing && isNew
	})
	if n := len(rebuilt) - len(lost); n > 0 {
		r.logger.Info("replicas have no log on this broker yet, and are copied from their leaders", "partitions", n)
	}
	if len(lost) > 0 {
		r.logger.Warn("replicas lack committed records; they are out of the ISR until they have copied them from "+
			"their leaders", "partitions", len(lost), "first", lost[0].id.String(), "reason", lost[0].faulty.cause)
	}
}

// reportOutdated names the way out for partitions whose only electable replica is an old copy.
func (r *Repairer) reportOutdated(replicas []local) {
	waiting := slices.DeleteFunc(slices.Clone(replicas), func(one local) bool {
		return one.evidence != election.Outdated || !election.Electable(one.state, r.nodeID)
	})
	if len(waiting) > 0 {
		r.logger.Error("partitions have no leader: their only in-sync replica, on this broker, is an old copy; start the "+
			"other brokers, then elect the best log, which may lack the newest records", "partitions", len(waiting),
			"first", waiting[0].id.String(), "command", decision.Command(problem.OfflinePartitions.Name))
	}
}

// settle releases or suspends a replica with a loss, once its state is stored. It reports whether the replica can
// follow.
func (r *Repairer) settle(one local) bool {
	defer r.config.Replicas.Locks().Lock(one.id.Topic)()
	r.setAwaited(one.id, election.Electable(one.state, r.nodeID))
	if one.faulty.kind == unavailable {
		r.suspend(one.faulty)
		return false
	}
	if election.Electable(one.state, r.nodeID) {
		if end, known := r.formerEnd(one.faulty); known && !slices.Contains(one.state.Unverified, r.nodeID) {
			one.faulty.end = &end
		}
		r.suspend(one.faulty)
		r.reserveLostEnd(one.faulty)
		r.logger.Error("partition has no leader: its only in-sync replica, on this broker, lacks committed records; "+
			"unless another replica turns out to have them all, restore its directory and restart, keep what it has, "+
			"or elect another replica, which may have less", "partition", one.id.String(), "reason", one.faulty.cause,
			"command", advice.Command("repair", "--topic="+one.id.Topic))
		return false
	}
	if one.faulty.kind == incomplete { // see awaitsLeader
		r.suspend(one.faulty)
		return false
	}
	if one.faulty.kind == replaced { // the catalog has its log, which is about to be closed
		r.config.Replicas.Suspend(one.id, one.faulty.cause)
	}
	err := r.release(one.faulty)
	if err != nil { // no reason to keep the other replicas from starting
		r.logger.Error("damaged replica cannot be replaced yet and stays offline", "partition", one.id.String(), "error", err)
		r.suspend(one.faulty)
		return false
	}
	r.config.Replicas.Resume(one.id)
	return true
}

// reserveLostEnd continues the log of the last in-sync replica above the offsets that it has lost. Once the operator
// has accepted the loss, nothing else shows that they were used.
func (r *Repairer) reserveLostEnd(l *faultyReplica) {
	dir, found := r.config.Dirs.Get(l.id)
	if !found || l.kind != short && l.kind != incomplete || dir.MissingRecords() == 0 {
		return
	}
	l.kind = incomplete // fetching from its end cannot repair it any more
	if err := dir.Log().SkipLostEnd(); err != nil {
		r.logger.Error("lost offsets cannot be reserved; fix the cause and restart the broker before you accept the loss",
			"partition", l.id.String(), "error", err)
	}
}

// readReplicas reads the current states. Those that the broker read at its start may be from before the end of its
// earlier session.
func (r *Repairer) readReplicas(ctx context.Context) (replicas []local, err error) {
	if err := r.config.Tree.Sync(ctx); err != nil {
		return nil, err
	}
	if err := r.runs.examine(ctx); err != nil {
		return nil, err
	}
	names, err := r.config.Tree.Children(ctx, meta.TopicsPath)
	if err != nil {
		return nil, err
	}
	deleting, err := r.config.Tree.Children(ctx, meta.DeleteTopicsPath)
	if err != nil {
		return nil, err
	}
	topics, err := r.config.Metadata.LoadTopics(ctx, slices.DeleteFunc(names, func(name string) bool {
		t := r.catalog.ByName(name)
		if t == nil {
			return slices.Contains(deleting, name)
		}
		return !slices.ContainsFunc(t.Partitions(), func(p *replica.Partition) bool {
			return r.isOneOfSeveral(p.Leadership().Replicas)
		})
	})...)
	for _, t := range topics {
		for n, state := range t.Partitions {
			if id := (logdir.TopicPartition{Topic: t.Name, Partition: int32(n)}); r.isOneOfSeveral(state.Replicas) {
				replicas = append(replicas, r.examine(id, t.ID, state))
			}
		}
	}
	return replicas, err
}

// isOneOfSeveral reports whether this broker is one of several replicas.
func (r *Repairer) isOneOfSeveral(replicas []int32) bool {
	return len(replicas) > 1 && slices.Contains(replicas, r.nodeID)
}

// examine returns what is known of a replica. One that is offline counts as lost for the elections, though its files
// are left alone: it would be elected and push the others out of the ISR before the controller learns that it cannot
// lead.
func (r *Repairer) examine(id logdir.TopicPartition, topicID [16]byte, state controller.Partition) local {
	one := local{id: id, faulty: r.findFaulty(id, topicID), evidence: r.runs.of(id), state: state}
	if dir, found := r.config.Dirs.Get(id); one.faulty != nil || !found || dir.Err() != nil {
		one.evidence = election.Lost
	} else {
		one.logEpoch, _ = dir.Log().LatestEpoch()
	}
	return one
}

// findFaulty examines a replica as it was opened. One that is offline for a reason that may pass, such as a missing
// disk or wrong permissions, has lost nothing yet and is only unavailable.
func (r *Repairer) findFaulty(id logdir.TopicPartition, topicID [16]byte) *faultyReplica {
	l := &faultyReplica{id: id, topicID: topicID}
	switch dir, found := r.config.Dirs.Get(id); {
	case !found && r.config.Dirs.Offline() != nil:
		l.kind, l.cause = unavailable, r.config.Dirs.Offline()
	case !found:
		l.kind, l.cause = missing, errMissing
	case !replica.SameID(dir.TopicID(), topicID):
		l.kind, l.cause = foreign, replica.ErrOtherTopic
	case isDamage(dir.Err()):
		l.kind, l.cause = unreadable, dir.Err()
	case dir.Err() != nil && !osfile.NoSpace(dir.Err()): // a suspension would keep StopReplica from making room
		l.kind, l.cause = unavailable, dir.Err()
	case dir.Log() != nil && len(dir.Log().Losses()) > 0:
		losses := dir.Log().Losses()
		l.kind, l.cause = incomplete, fmt.Errorf("log %s: %s", dir.Dir(), log.DescribeLosses(losses))
		l.suspected = !dir.Log().HasCertainLoss() && r.runs.of(id) != election.Lost
		if dir.Log().LostOnlyNewest() && r.runs.of(id) != election.Lost {
			l.kind = short
		}
	case r.runs.of(id) == election.Lost:
		l.kind, l.cause = replaced, fmt.Errorf("log %s is older than the one that this broker stopped with", dir.Dir())
	default:
		return nil
	}
	return l
}

// writeStates stores the next states in one transaction, and starts over if a controller or leader was quicker. It
// leaves no notification: a controller reads these states when it handles this broker's departure or arrival.
func (r *Repairer) writeStates(ctx context.Context, replicas []local, registered []int32) error {
	for {
		var ops []meta.Op
		next := make([]controller.Partition, len(replicas))
		for i := range replicas {
			one := &replicas[i]
			r.keepIfNeeded(one, registered)
			var changed bool
			if next[i], changed = one.next(r.nodeID, registered); changed {
				// The controller epoch stays as it was read, as in a leader's own writes in Kafka.
				ops = append(ops, meta.SetOp(statePath(one.id), next[i].State().Encode(), one.state.Version))
			}
		}
		if ops == nil {
			return nil
		}
		err := r.config.Tree.Multi(ctx, ops...)
		if err == nil {
			for i := range replicas {
				replicas[i].state = next[i]
			}
		}
		if !errors.Is(err, meta.ErrBadVersion) && !errors.Is(err, meta.ErrNoNode) {
			return err
		}
		err = controller.InParallel(len(replicas), func(i int) (err error) {
			replicas[i].state, err = r.readState(ctx, replicas[i].id)
			return err
		})
		if err != nil {
			return err
		}
	}
}
