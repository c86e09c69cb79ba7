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
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/core/setting"
	"gregor/broker/internal/replication/logend"
	"gregor/broker/internal/replication/replica"
	"gregor/log"
	"gregor/log/batch"
	"gregor/log/logdir"
)

// elected is a replica whose leadership waits.
type elected struct {
	partition *replica.Partition
	follower  *log.Follower
	epoch     int32
}

// Follow delays the leaderships that come from unclean elections until their logs have what the bucket has. It must be
// called before the broker joins its cluster.
func (r *Refiller) Follow(replicas *replica.Manager, supervisor *jobs.Supervisor) (stop func()) {
	wake := make(chan struct{}, 1)
	replicas.DelayUncleanLeaders(func(p *replica.Partition, f *log.Follower, epoch int32) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.elected = append(r.elected, elected{p, f, epoch})
		select {
		case wake <- struct{}{}:
		default:
		}
	})
	job := supervisor.Job(jobs.Spec{
		Symptom: "partitions take no requests until their records are read from the bucket",
		Fix:     "wait, and check the store; to give those records up, set " + setting.BackupEnable.Name + "=false on the topics",
		Grace:   jobs.LocalGrace,
		Stall:   jobs.LocalGrace,
	})
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		job.Run(ctx, jobs.Schedule{Wake: wake}, func(ctx context.Context) error { return r.fillElected(ctx, replicas) })
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// needsNothing reports whether the delay of a replica has been cancelled, or the bucket is not meant to have its records.
func (r *Refiller) needsNothing(e elected) bool {
	_, cancelled := e.follower.Append(nil)
	conf := e.partition.Topic.Config()
	return cancelled != nil || !setting.BackupEnable.Of(conf) ||
		r.Backups.Load().Status().Scope == setting.ScopeTiered && !setting.RemoteStorageEnable.Of(conf)
}

func (r *Refiller) waiting() []elected {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.elected)
}

func (r *Refiller) release(replicas *replica.Manager, e elected) {
	replicas.EndDelay(e.partition, e.follower)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.elected = slices.DeleteFunc(r.elected, func(other elected) bool { return other == e })
}

// fillElected leaves the replicas that it cannot fill to the next attempt.
func (r *Refiller) fillElected(ctx context.Context, replicas *replica.Manager) error {
	var all []elected
	for _, e := range r.waiting() {
		if r.needsNothing(e) {
			r.release(replicas, e)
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
	if err := metatree.Sync(ctx, r.Tree); err != nil {
		return err
	}
	var workers errgroup.Group
	workers.SetLimit(parallel)
	for _, e := range all {
		workers.Go(func() error {
			p := e.partition
			t := target{logdir.Spec{TopicPartition: p.ID(), TopicID: p.Topic.ID}, p.Log, e.follower}
			err := r.catchUp(ctx, s, t)
			if _, faulty := extents.FaultyPack(err); faulty {
				r.Backups.Load().ReportDamage(ctx, err)
			}
			if err == nil {
				err = r.passLostEnd(ctx, s, t, e)
			}
			if err != nil {
				return fmt.Errorf("partition %s: %w", p.ID(), err)
			}
			r.release(replicas, e)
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
	end := t.log.EndOffset()
	if cmp.Or(cmp.Compare(p.LastEpoch(), logend.LastEpoch(t.log)), cmp.Compare(p.End, end)) <= 0 {
		return nil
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
	slice, _ := t.log.Read(end-1, 0, log.ToLogEnd, true) // a log that cannot be read is replaced
	last, _ := slice.Detach()
	stored := p.Extents(end - 1)
	if len(last) == 0 || len(stored) == 0 {
		return errNoPrefix
	}
	found := false
	write := func(batches []byte) error {
		for len(batches) > 0 {
			e, err := batch.ReadEntry(batches)
			switch {
			case err != nil:
			case e.LastOffset < end:
				found = bytes.Equal(batches[:e.Size], last)
			case !found || e.BaseOffset != t.log.EndOffset() || extents.LacksRecords(e, batches):
				err = errNoPrefix
			default:
				_, err = t.follower.Append(batches[:e.Size])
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
