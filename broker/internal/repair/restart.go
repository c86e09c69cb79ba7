package repair

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"gregor/broker/controller"
	"gregor/broker/internal/replica"
	"gregor/broker/meta"
	"gregor/log/logdir"
)

// statesPerWrite keeps a transaction well below ZooKeeper's limit of 1 MiB.
const statesPerWrite = 500

var errMissing = errors.New("its log is in none of log.dirs")

// local is a replica on this broker of a partition that has others.
type local struct {
	id    logdir.TopicPartition
	loss  *loss // nil if it has lost nothing
	state controller.Partition
}

// Prepare makes it safe to elect this broker. It must be called when the broker's earlier registration is gone and
// before the new one, and may be repeated. From then on the Repairer watches for damage.
func (r *Repairer) Prepare(ctx context.Context) error {
	r.Stop() // runs only after an earlier call
	replicas, err := r.readReplicas(ctx)
	if err != nil {
		return fmt.Errorf("reading the states of this broker's partitions: %w", err)
	}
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
	var rebuilt []*loss
	for _, one := range replicas {
		if one.loss != nil && r.settle(one) {
			rebuilt = append(rebuilt, one.loss)
		}
	}
	if len(rebuilt) > 0 {
		r.logger.Warn("replicas lack committed records; they are out of the ISR until they have copied them from "+
			"their leaders", "partitions", len(rebuilt), "first", rebuilt[0].id.String(), "reason", rebuilt[0].cause)
	}
	r.start()
	return nil
}

// settle releases or suspends a replica with a loss, once its state is stored. It reports whether the replica can
// follow.
func (r *Repairer) settle(one local) bool {
	defer r.config.Replicas.Locks().Lock(one.id.Topic)()
	if slices.Contains(one.state.ISR, r.nodeID) {
		r.suspend(one.loss)
		r.logger.Error("partition has no leader: its only in-sync replica, on this broker, lacks committed records; "+
			"restore its directory and restart, keep what it has as docs/data-directories.md describes, or elect "+
			"another replica, which may have less", "partition", one.id.String(), "reason", one.loss.cause,
			"command", fmt.Sprintf("gregor cluster elect --unclean %s -p %d", one.id.Topic, one.id.Partition))
		return false
	}
	err := r.release(one.loss)
	if err != nil { // no reason to keep the other replicas from starting
		r.logger.Error("damaged replica cannot be replaced and stays offline", "partition", one.id.String(), "error", err)
	}
	return err == nil
}

// readReplicas reads the current states. Those that the broker read at its start may be from before the end of its
// earlier session.
func (r *Repairer) readReplicas(ctx context.Context) (replicas []local, err error) {
	if err := r.config.Tree.Sync(ctx); err != nil {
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
			return r.shares(p.Leadership().Replicas)
		})
	})...)
	for _, t := range topics {
		for n, state := range t.Partitions {
			if id := (logdir.TopicPartition{Topic: t.Name, Partition: int32(n)}); r.shares(state.Replicas) {
				replicas = append(replicas, local{id: id, loss: r.findLoss(id, t.ID), state: state})
			}
		}
	}
	return replicas, err
}

// shares reports whether this broker is one of several replicas.
func (r *Repairer) shares(replicas []int32) bool {
	return len(replicas) > 1 && slices.Contains(replicas, r.nodeID)
}

// findLoss examines a replica as it was opened. One that is offline for a reason that may pass, such as a missing disk
// or wrong permissions, has lost nothing yet.
func (r *Repairer) findLoss(id logdir.TopicPartition, topicID [16]byte) *loss {
	l := &loss{id: id, topicID: topicID}
	switch dir, found := r.config.Dirs.Get(id); {
	case !found && r.config.Dirs.Offline() != nil:
		return nil
	case !found:
		l.kind, l.cause = missing, errMissing
	case !replica.SameID(dir.TopicID(), topicID):
		l.kind, l.cause = foreign, replica.ErrOtherTopic
	case isDamage(dir.Err()):
		l.kind, l.cause = unreadable, dir.Err()
	case dir.MissingRecords() > 0:
		l.kind, l.cause = short, fmt.Errorf("log %s ends at offset %d, but everything below %d was committed",
			dir.Dir(), dir.Log().EndOffset(), dir.CheckpointedHighWatermark())
	default:
		return nil
	}
	return l
}

// afterRestart returns the state that a partition must have before a restarted broker registers, and whether that is
// a change. Each change raises the leader epoch, because brokers ignore a decision that does not.
func afterRestart(p controller.Partition, self int32, lost bool, registered []int32) (controller.Partition, bool) {
	leaves := lost && len(p.ISR) > 1 && slices.Contains(p.ISR, self)
	if !leaves && p.Leader != self {
		return p, false
	}
	// Followers may have records that this broker had not synced. It must not write others under the same epoch.
	p.LeaderEpoch++
	p.Version++
	if leaves {
		p.ISR = slices.DeleteFunc(slices.Clone(p.ISR), func(id int32) bool { return id == self })
	}
	// Not every loss shows: an older copy of the directory does not, nor an unsynced tail with flush.messages above 1.
	// So a member that has kept running takes over, as it would under a controller that had seen this broker gone.
	successor := slices.IndexFunc(p.ISR, func(id int32) bool { return id != self && slices.Contains(registered, id) })
	switch {
	case p.Leader != self:
	case lost:
		p.Leader = replica.NoLeader
	case successor >= 0:
		p.Leader = p.ISR[successor]
	}
	return p, true
}

// writeStates applies afterRestart in one transaction, and starts over if a controller or leader was quicker. It leaves
// no notification: a controller reads these states when it handles this broker's departure or arrival.
func (r *Repairer) writeStates(ctx context.Context, replicas []local, registered []int32) error {
	for {
		var ops []meta.Op
		next := make([]controller.Partition, len(replicas))
		for i, one := range replicas {
			var changed bool
			if next[i], changed = afterRestart(one.state, r.nodeID, one.loss != nil, registered); changed {
				ops = append(ops, meta.SetOp(statePath(one.id), encodeState(&next[i]), one.state.Version))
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
