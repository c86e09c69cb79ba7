package delivery

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/replication/wholelog"
	"gregor/broker/internal/storage/committed"
	"gregor/log"
	"gregor/log/batch"
)

const (
	// maxClockSkew is how far before the time of a round the search for its batch begins.
	maxClockSkew = time.Hour
	// searchTimeout is how long another broker gets for that search.
	searchTimeout = 5 * time.Minute
)

// mayBeForgotten reports whether a round is so old that its target may no longer recognize a repeated batch.
func (e *Engine) mayBeForgotten(in *intent) bool {
	if in.Earliest != nil {
		return true // the clocks do not tell its age
	}
	age := e.config.Now().Sub(time.UnixMilli(in.Time)).Abs()
	return age > min(e.config.Settings().ProducerIDExpiration/2, time.Hour)
}

// searchFrom returns a time before which no batch of the round was stamped.
func (in *intent) searchFrom() int64 {
	if in.Earliest != nil {
		return *in.Earliest - maxClockSkew.Milliseconds()
	}
	return in.Time - maxClockSkew.Milliseconds()
}

// batchQuery names the batch of a round in one partition.
type batchQuery struct {
	Topic         string `json:"topic"`
	TopicID       string `json:"topic_id"`
	Partition     int32  `json:"partition"`
	ProducerID    int64  `json:"producer_id"`
	ProducerEpoch int16  `json:"producer_epoch"`
	Since         int64  `json:"since"` // its timestamp is not earlier
}

const writtenQuestion = relay.Question[batchQuery, bool]("delivery.written")

// Register lets other brokers ask whether a partition that this one leads has a batch.
func (e *Engine) Register(r *relay.Registry) {
	relay.AnswerWaiting(r, writtenQuestion, func(ctx context.Context, req api.Request, q batchQuery) (bool, error) {
		if err := req.Check(api.ClusterAction, api.Cluster()); err != nil {
			return false, err
		}
		return e.hasCommitted(ctx, q)
	})
}

// isWritten reports whether a partition has committed its batch of a round.
func (e *Engine) isWritten(ctx context.Context, p *replica.Partition, in *intent) (written bool, err error) {
	q := batchQuery{in.Target, in.TargetID, p.Index, in.ProducerID, in.ProducerEpoch, in.searchFrom()}
	switch l := p.Leadership(); {
	case l.IsLeader:
		written, err = e.hasCommitted(ctx, q)
	case l.Leader == replica.NoLeader:
		err = kerr.LeaderNotAvailable
	default:
		ctx, cancel := context.WithTimeout(ctx, searchTimeout)
		defer cancel()
		written, err = relay.Ask(ctx, e.config.Self(), l.Leader, writtenQuestion, q)
	}
	if err != nil {
		return false, fmt.Errorf("looking for an earlier write to %s: %w", p.ID(), err)
	}
	return written, nil
}

func (e *Engine) hasCommitted(ctx context.Context, q batchQuery) (bool, error) {
	p, err := replica.Leader(e.config.Catalog.ByName(q.Topic), q.Partition, replica.NoEpoch)
	if err != nil {
		return false, err
	}
	if controller.FormatID(p.Topic.ID) != q.TopicID {
		return false, kerr.UnknownTopicID
	}
	epoch := p.LeaderEpoch()
	known, found := p.Log.Producer(q.ProducerID)
	found = found && known.Epoch == q.ProducerEpoch && known.LastSequence >= 0
	// What a new leader has inherited is not readable yet, and what was found must not be lost after all.
	if err := awaitCommitted(ctx, p.Log, p.Log.EndOffset()); err != nil {
		return false, err
	}
	if !found {
		if found, err = search(ctx, wholelog.Searching(ctx, p), p.Log.FirstLocal(), q); err != nil {
			return false, err
		}
	}
	if l := p.Leadership(); !l.IsLeader || l.Epoch != epoch {
		return false, kerr.NotLeaderForPartition
	}
	return found, flush(p)
}

func awaitCommitted(ctx context.Context, l *log.Log, end int64) error {
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	if l.HighWatermark() < end {
		committed.Wait(ctx, committed.ReadUncommitted, committed.Position{Log: l, Offset: end - 1})
	}
	if l.HighWatermark() < end {
		return kerr.RequestTimedOut
	}
	return nil
}

// search looks through the headers of a log's batches. It goes on after a match, which does not count if a mirror has
// copied it from a producer with the same id.
func search(ctx context.Context, l committed.Log, fork int64, q batchQuery) (found bool, err error) {
	end := l.HighWatermark()
	from, err := committed.Since(l, q.Since, committed.ReadUncommitted)
	from = max(from, fork)
	for err == nil && from < end {
		from, found, err = searchSegment(ctx, l, from, q, found)
	}
	return found, err
}

func searchSegment(
	ctx context.Context, l committed.Log, from int64, q batchQuery, found bool,
) (next int64, _ bool, err error) {
	slice, err := l.Fetch(log.FetchRequest{
		Offset: from, MaxBytes: math.MaxInt, Limit: log.ToHighWatermark, MinOne: true,
	})
	if err != nil {
		return 0, false, err
	}
	defer slice.Release()
	next = math.MaxInt64 // if only a gap is left
	var stored [batch.HeaderSize]byte
	for entry, err := range slice.Headers() {
		if err := errors.Join(err, ctx.Err()); err != nil {
			return 0, false, err
		}
		found = found && entry.TransactionalProducer != batch.ResetProducerID
		if next = entry.LastOffset + 1; entry.Magic < 2 || entry.Control {
			continue
		}
		if n, err := slice.File.ReadAt(stored[:], entry.Pos); n < len(stored) {
			return 0, false, err
		}
		h, err := batch.ReadHeader(stored[:])
		if err != nil {
			return 0, false, err
		}
		found = found || h.ProducerID == q.ProducerID && h.ProducerEpoch == q.ProducerEpoch
	}
	return next, found, nil
}
