package refill

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/replication/logend"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/tiered/extents"
	"gregor/broker/internal/tiered/seed"
	"gregor/log"
	"gregor/log/batch"
	"gregor/log/logdir"
)

// electionPatience is how long a partition waits for the store. Whoever allows an unclean election wants it available.
const electionPatience = time.Minute

// elected is a replica whose leadership waits.
type elected struct {
	partition *replica.Partition
	follower  *log.Follower
}

// Follow delays the leaderships that come from unclean elections until their logs have what the bucket has. It must be
// called before the broker joins its cluster.
func (r *Refiller) Follow(replicas *replica.Manager, supervisor *jobs.Supervisor) (stop func()) {
	wake := make(chan struct{}, 1)
	replicas.DelayUncleanLeaders(func(p *replica.Partition, f *log.Follower) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.elected = append(r.elected, elected{p, f})
		select {
		case wake <- struct{}{}:
		default:
		}
	})
	job := supervisor.Job(jobs.Spec{
		Symptom: "partitions take no requests until their records are read from the bucket",
		Fix:     "wait, and check the speed of the store",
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

func (r *Refiller) fillElected(running context.Context, replicas *replica.Manager) error {
	r.mu.Lock()
	all := r.elected
	r.elected = nil
	r.mu.Unlock()
	if len(all) == 0 {
		return nil
	}
	ctx, store, cancel := r.patient(running, electionPatience)
	defer cancel()
	s, unread := r.open(ctx, store)
	var workers errgroup.Group
	workers.SetLimit(parallel)
	for _, e := range all {
		workers.Go(func() error {
			p, err := e.partition, unread
			if err == nil {
				err = r.catchUp(ctx, s, target{logdir.Spec{TopicPartition: p.ID(), TopicID: p.Topic.ID}, p.Log, e.follower})
			}
			if running.Err() == nil && replicas.EndDelay(p, e.follower) && err != nil {
				r.Logger.Error("an unclean leader goes on without the records that the bucket may have; copy them from "+
					"an earlier moment with gregor restore", "partition", p.ID().String(), "error", err)
			}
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
		r.logFilled(s, t, p)
	}
	return err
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
