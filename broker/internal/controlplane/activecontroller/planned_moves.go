package activecontroller

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/election"
	"gregor/internal/limits/backoff"
	"gregor/log/logdir"
)

// PrepareTransfer returns nil once the records that a leader has acknowledged for partitions are on all their in-sync
// replicas. For a few seconds after that, the leader acknowledges no others. It gives up after a few seconds.
type PrepareTransfer func(ctx context.Context, leader int32, partitions []logdir.TopicPartition) error

// renewInterval is well below the time for which a leader stays prepared.
const renewInterval = 2 * time.Second

// renew keeps a leader prepared until stop is called. On a slow disk, storing a move can outlast one preparation.
func (prepare PrepareTransfer) renew(
	ctx context.Context, leader int32, partitions []logdir.TopicPartition,
) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for backoff.Sleep(ctx, renewInterval) == nil {
			_ = prepare(ctx, leader, partitions) // the move cannot be taken back any more
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// submitPlanned is submit for requests that may take the leadership from a working broker, which would lose what it has
// acknowledged with acks=1. It calls prepare for each such leader first, and fails the leader's requests if that fails.
// The wait is not on the event goroutine, so it does not delay the handling of failures.
func (t *term) submitPlanned(ctx context.Context, requests []*request, prepare PrepareTransfer) []error {
	brokers := t.statuses()
	byLeader := map[int32][]int{} // positions in requests; those that move no working leader are under NoLeader
	for i, r := range requests {
		leader := t.displacedLeader(r, brokers)
		byLeader[leader] = append(byLeader[leader], i)
	}
	errs := make([]error, len(requests))
	var running sync.WaitGroup
	for leader, positions := range byLeader {
		some := make([]*request, len(positions))
		for i, at := range positions {
			some[i] = requests[at]
		}
		running.Go(func() {
			for i, err := range t.prepareAndSubmit(ctx, leader, some, prepare) {
				errs[positions[i]] = err
			}
		})
	}
	running.Wait()
	return errs
}

// displacedLeader returns the working leader that a request would replace, or NoLeader.
func (t *term) displacedLeader(r *request, brokers map[int32]election.Status) int32 {
	if p, ok := t.lookUp(r.TopicPartition, brokers); ok && brokers[p.state.Leader] >= election.Stopping {
		if next, _ := r.rule(p.state, p.conditions); next.Leader != p.state.Leader {
			return p.state.Leader
		}
	}
	return election.NoLeader
}

func (t *term) prepareAndSubmit(ctx context.Context, leader int32, requests []*request, prepare PrepareTransfer) []error {
	if leader == election.NoLeader {
		return t.submit(ctx, requests)
	}
	partitions := make([]logdir.TopicPartition, len(requests))
	for i, r := range requests {
		partitions[i] = r.TopicPartition
	}
	err := prepare(ctx, leader, partitions)
	if err == nil {
		defer t.prepareTransfer.renew(ctx, leader, partitions)()
		return t.submit(ctx, requests)
	}
	errs := make([]error, len(requests))
	for i := range errs {
		errs[i] = kafkaerr.New(kerr.RequestTimedOut, "Broker %d stays the leader, because records that it has "+
			"acknowledged could be lost: %v. Try again when its followers keep up.", leader, err)
	}
	return errs
}

// transferAttempts is how often insistOnTransfer tries.
const transferAttempts = 5

// insistOnTransfer is the PrepareTransfer of a move that has to happen in the end. It cannot try for ever, because
// each attempt makes producers with acks=1 wait for the followers.
func (t *term) insistOnTransfer(ctx context.Context, leader int32, partitions []logdir.TopicPartition) (err error) {
	for range transferAttempts {
		if err = t.prepareTransfer(ctx, leader, partitions); err == nil || ctx.Err() != nil {
			return err
		}
	}
	t.logger.Warn("leaders move although records that were acknowledged with acks=1 may not be replicated yet",
		"broker", leader, "partitions", len(partitions), "error", err)
	return nil
}
