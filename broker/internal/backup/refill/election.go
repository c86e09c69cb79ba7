package refill

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"gregor/broker/internal/backup/extents"
	"gregor/broker/internal/backup/seed"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/replication/logend"
	"gregor/broker/internal/replication/lostend"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/internal/protocol/topickey"
	"gregor/log"
	"gregor/log/batch"
	"gregor/log/logdir"
	"gregor/log/skipped"
)

// elected is a replica whose leadership waits until done is called.
type elected struct {
	replica.Delayed
	done func()
}

// Follow gives the replicas that are elected uncleanly what the bucket has, before they lead. It must be called before
// the broker joins its cluster.
func (r *Refiller) Follow(keeper *lostend.Keeper, supervisor *jobs.Supervisor) (stop func()) {
	wake := make(log.Signal, 1)
	keeper.RefillFirst(func(d replica.Delayed, done func()) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.elected = append(r.elected, &elected{d, done})
		wake.Wake()
	})
	job := supervisor.Job(jobs.Spec{
		Symptom: "partitions take no requests until their records are read from the bucket",
		Fix: "wait, and check the store; to give those records up, set " +
			topickey.BackupEnable + "=false on the topics",
		Grace: jobs.LocalGrace,
		Stall: jobs.LocalGrace,
	})
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		job.Run(ctx, jobs.Schedule{Wake: wake}, r.fillElected)
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// needsNothing reports whether the delay of a replica has been cancelled, or the bucket is not meant to have its records.
func (r *Refiller) needsNothing(e *elected) bool {
	_, cancelled := e.Follower.Append(nil, log.CopyOptions{})
	conf := e.Topic.Config()
	return cancelled != nil || !conf.BackupEnable ||
		r.Backups.Load().Status().Scope == config.ScopeTiered && !conf.RemoteStorageEnable
}

func (r *Refiller) waiting() []*elected {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.elected)
}

func (r *Refiller) release(e *elected) {
	e.done()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.elected = slices.DeleteFunc(r.elected, func(other *elected) bool { return other == e })
}

// fillElected leaves the replicas that it cannot fill to the next attempt.
func (r *Refiller) fillElected(ctx context.Context) error {
	var all []*elected
	for _, e := range r.waiting() {
		if r.needsNothing(e) {
			r.release(e)
		} else {
			all = append(all, e)
		}
	}
	if len(all) == 0 {
		return nil
	}
	ctx, store, cancel := r.patient(ctx, func(time.Duration) bool { return slices.ContainsFunc(r.waiting(), r.needsNothing) })
	defer cancel()
	s, err := r.open(ctx, store)
	if err != nil {
		return err
	}
	var workers errgroup.Group
	workers.SetLimit(parallel)
	for _, e := range all {
		workers.Go(func() error {
			p := e.Partition
			t := target{logdir.Spec{TopicPartition: p.ID(), TopicID: p.Topic.ID}, p.Log, e.Follower}
			err := r.catchUp(ctx, s, t)
			if _, faulty := extents.FaultyPack(err); faulty {
				r.Backups.Load().ReportDamage(ctx, err)
			}
			if err != nil {
				return fmt.Errorf("partition %s: %w", p.ID(), err)
			}
			r.release(e)
			return nil
		})
	}
	return workers.Wait()
}

// catchUp compares as an election does: the later leader epoch wins, and then the longer log.
func (r *Refiller) catchUp(ctx context.Context, s source, t target) error {
	p, err := s.plan(ctx, t)
	if err != nil {
		return err
	}
	byEpoch := cmp.Compare(p.LastEpoch(), logend.LastEpoch(t.log))
	switch {
	case byEpoch < 0:
		return nil
	case byEpoch == 0 && p.End <= t.log.EndOffset():
		return r.followStart(t, p)
	}
	err = extend(ctx, s, t, p)
	if errors.Is(err, errNoPrefix) {
		err = r.Dirs.Truncate(t.TopicPartition, t.follower, p.End) // what follows was never committed
		if err == nil {
			err = r.replace(ctx, s, t, p, nil)
		}
	}
	if err == nil {
		err = r.followStart(t, p)
	}
	if err == nil {
		r.logFilled(s, t, p)
	}
	return err
}

// followStart deletes what the last leader had deleted, as the replica would have done if it had followed.
func (r *Refiller) followStart(t target, p *seed.Plan) error {
	if p.Stored == nil {
		return nil
	}
	moved, err := t.follower.MoveStart(p.Stored.Start)
	if !moved {
		return err
	}
	return r.Dirs.CheckpointStartsOf(t.TopicPartition)
}

var errNoPrefix = errors.New("the log is not the beginning of the backup")

// extend appends to a log whose last batch the backup has too, which spares the download of all before it. It stops at
// a sign of compaction, which may have removed a tombstone that the log needs.
func extend(ctx context.Context, s source, t target, p *seed.Plan) error {
	end := t.log.EndOffset()
	// A log that cannot be read is replaced.
	slice, _ := t.log.Fetch(log.FetchRequest{Offset: end - 1, Limit: log.ToLogEnd, MinOne: true})
	last, _ := slice.Detach()
	stored := p.Extents(end - 1)
	// Retention or a trim may have left no batch that could differ. One in the store is compared by its epoch.
	endsInStore := end == t.log.LocalStart() && p.EpochAt(end-1) == logend.LastEpoch(t.log)
	needsNoBatch := end > 0 && (end == t.log.StartOffset() || endsInStore)
	if (len(last) == 0 && !needsNoBatch) || len(stored) == 0 {
		return errNoPrefix
	}
	found, skips := needsNoBatch, false
	write := func(batches []byte) error {
		for len(batches) > 0 {
			e, err := batch.ReadEntry(batches)
			if err != nil {
				return err
			}
			// Offsets that were skipped after a loss are no such sign. Only the second batch of a long range leaves a
			// hole.
			continues := skips
			skips = e.Size == batch.HeaderSize && skipped.FillsSegment(batch.HeaderSize, e.LastOffset-e.BaseOffset+1, skips)
			leavesHole := e.BaseOffset != t.log.EndOffset() && !(skips && continues)
			compacted := leavesHole || (!skips && extents.LacksRecords(e, batches))
			switch {
			case e.LastOffset < end:
				found = needsNoBatch || bytes.Equal(batches[:e.Size], last)
			case !found || compacted:
				err = errNoPrefix
			default:
				_, err = t.follower.Append(batches[:e.Size], log.CopyOptions{})
			}
			if err != nil {
				return err
			}
			batches = batches[e.Size:]
		}
		return nil
	}
	if err := extents.Download(ctx, s.store, []extents.Target{{Extents: stored, Write: write}}, nil); err != nil {
		return err
	}
	if !found || t.log.EndOffset() != p.End {
		return errNoPrefix
	}
	if err := t.log.Flush(); err != nil {
		return err
	}
	return t.follower.SetHighWatermark(p.End)
}
