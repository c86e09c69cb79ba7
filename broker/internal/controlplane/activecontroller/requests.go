package activecontroller

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/election"
	"gregor/log/logdir"
)

// rule returns the next state of a partition, or why it stays as it is.
type rule func(controller.Partition, election.Conditions) (controller.Partition, error)

// request is a change of one partition that another goroutine waits for. It goes through the backlog, so that it is
// decided after the failures that came before it, and written in one batch with them.
type request struct {
	logdir.TopicPartition
	reason string
	rule   rule

	ctx    context.Context
	result chan error // has room for one
	err    error      // of the latest try; only the event goroutine uses it
}

// try applies the request's rule, unless nobody waits for it any more.
func (r *request) try(p controller.Partition, c election.Conditions) controller.Partition {
	if err := r.ctx.Err(); err != nil {
		r.err = err
		return p
	}
	next, err := r.rule(p, c)
	nothingToDo := errors.Is(err, kerr.ElectionNotNeeded) || errors.Is(err, kerr.NoReassignmentInProgress)
	if r.err != nil || !nothingToDo { // otherwise an earlier try was written, although it seemed to fail
		r.err = err
	}
	return next
}

// post runs f on the event goroutine before the backlog is next handled. It does not block.
func (t *term) post(f func()) {
	t.mu.Lock()
	t.posted = append(t.posted, f)
	t.mu.Unlock()
	t.events.Notify(backlogEvent)
}

func (t *term) runPosted() {
	t.mu.Lock()
	posted := t.posted
	t.posted = nil
	t.mu.Unlock()
	for _, f := range posted {
		f()
	}
}

// submit hands requests to the event goroutine and returns their results in the same order. A request has succeeded
// when it is written, applied to this broker and queued for the others.
func (t *term) submit(ctx context.Context, requests []*request) []error {
	if len(requests) == 0 {
		return nil
	}
	for _, r := range requests {
		r.ctx, r.result = ctx, make(chan error, 1)
		// This stays the result unless the partition is found.
		r.err = kafkaerr.New(kerr.UnknownTopicOrPartition, "Unable to find partition %s:%d.", r.Topic, r.Partition)
	}
	t.post(func() {
		for _, r := range requests {
			w := t.addToBacklog(r.Topic)
			w.requests[r.Partition] = append(w.requests[r.Partition], r)
		}
	})
	errs := make([]error, len(requests))
	for i, r := range requests {
		errs[i] = t.await(r)
	}
	return errs
}

func (t *term) await(r *request) error {
	select {
	case err := <-r.result:
		return err
	case <-r.ctx.Done():
	case <-t.ctx.Done():
	}
	switch {
	case len(r.result) > 0:
		return <-r.result
	case t.ctx.Err() != nil:
		return controller.ErrNotController
	}
	return kafkaerr.New(kerr.RequestTimedOut, "The controller did not finish the change of %s in time, and may or may "+
		"not have made it. Check the quorum or ZooKeeper, and try again.", r.TopicPartition)
}

// lookUp returns a partition from the catalog, if it is there.
func (t *term) lookUp(id logdir.TopicPartition, brokers map[int32]election.Status) (cached, bool) {
	known := t.catalog.ByName(id.Topic)
	if known == nil || known.Partition(id.Partition) == nil {
		return cached{}, false
	}
	return t.cachedOf(known.Partition(id.Partition), brokers)
}

// activeTerm returns the current term, or NOT_CONTROLLER.
func (c *Controller) activeTerm() (*term, error) {
	if t := c.term.Load(); t != nil && t.epoch == c.control.Epoch() {
		return t, nil
	}
	return nil, controller.ErrNotController
}
