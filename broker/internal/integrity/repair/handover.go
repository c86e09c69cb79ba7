package repair

import (
	"context"
	"errors"
	"slices"

	"gregor/broker/internal/replication/election"
	"gregor/broker/internal/replication/logend"
	"gregor/broker/internal/replication/replica"
	"gregor/log"
	"gregor/log/logdir"
)

// With min.insync.replicas=1, the broker that stops last is the only one that may be elected. If it then loses files,
// it still knows where its log ended, and so can tell that another replica has everything.

// formerEnd returns where the log of a replica ended before its loss, if that is known.
func (r *Repairer) formerEnd(l *faultyReplica) (end election.LogEnd, known bool) {
	end.Epoch = election.UnknownEpoch
	dir, found := r.config.Dirs.Get(l.id)
	switch {
	case r.runs.outdated:
		return end, false
	case l.kind == missing || l.kind == unreadable:
		end.Offset, known = r.config.Dirs.EndAtLastStop(l.id)
		return end, known
	case l.kind != short && l.kind != incomplete || !found || dir.Log() == nil:
		return end, false
	case !slices.ContainsFunc(dir.Log().Losses(), func(m log.Loss) bool { return m.To >= dir.Log().EndOffset() }):
		end.Epoch = logend.LastEpoch(dir.Log())
	}
	end.Offset = dir.Log().EndOffset() + dir.MissingRecords()
	return end, !slices.ContainsFunc(dir.Log().Losses(), func(m log.Loss) bool { return m.To == log.UnknownEnd })
}

// reaches reports whether a log has all records up to end: they are committed there, or the same leader wrote its last.
func reaches(other, end election.LogEnd) bool {
	return other.Offset >= end.Offset && (other.HighWatermark >= end.Offset || end.Epoch >= 0 && other.Epoch == end.Epoch)
}

// handOver finds complete replicas for the partitions that wait for a suspended one, with one request to each broker.
func (r *Repairer) handOver(ctx context.Context, suspended map[logdir.TopicPartition]*faultyReplica) error {
	ask, live := map[int32][]logdir.TopicPartition{}, r.config.Cluster.Snapshot()
	for id, l := range suspended {
		p := r.find(id.Topic, id.Partition)
		if l.end == nil || p == nil || !replica.SameID(p.Topic.ID, l.topicID) {
			continue
		}
		for _, other := range p.Leadership().Replicas {
			if other != r.nodeID && live.IsLive(other) {
				ask[other] = append(ask[other], id)
			}
		}
	}
	var errs []error
	for other, partitions := range ask {
		limited, cancel := context.WithTimeout(ctx, 5*checkInterval)
		ends, err := logend.Remote(limited, r.config.Peers, other, partitions)
		cancel()
		errs = append(errs, err)
		for _, id := range partitions {
			if end, ok := ends[id]; ok && reaches(end, *suspended[id].end) {
				errs = append(errs, r.handOverTo(ctx, id, other))
			}
		}
	}
	return errors.Join(errs...)
}

func (r *Repairer) handOverTo(ctx context.Context, id logdir.TopicPartition, other int32) error {
	state, err := r.readState(ctx, id)
	if err != nil || !slices.Equal(state.ISR, []int32{r.nodeID}) {
		return err
	}
	next, _ := election.Overrule(state, other)
	if err := r.storeAndNotify(ctx, id, state.Version, next); err != nil {
		return err
	}
	r.logger.Warn("another replica has all the records that this one had, and takes over",
		"partition", id.String(), "leader", other)
	return nil
}
