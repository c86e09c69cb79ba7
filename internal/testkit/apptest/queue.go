package apptest

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// outcome is what a worker makes of the job, at every delivery.
func (s sale) outcome() kgo.AckStatus {
	switch {
	case s%5 == 0:
		return kgo.AckReject
	case s%7 == 0:
		return kgo.AckRelease
	}
	return kgo.AckAccept
}

// work is a member of the share group.
func (p *process) work() {
	var failed atomic.Bool
	client := p.newClient(Workers, kgo.ShareGroup(Workers), kgo.ConsumeTopics(Jobs),
		// The manual's worker has this limit. Without it, franz-go acknowledges offsets that have no record so
		// quickly that nobody would notice if the broker handed them out.
		kgo.ShareMaxRecords(10), kgo.ShareMaxRecordsStrict(),
		// franz-go 1.22 does not look for a new leader when a share fetch times out, as it does on a lost machine.
		kgo.MetadataMaxAge(30*time.Second),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			if err := results.Error(); err != nil {
				failed.Store(true)
				p.report(Workers, err)
			}
		}))
	defer client.Close()
	for p.working.Err() == nil {
		jobs := p.poll(Workers, client)
		p.history.receive(Workers, jobs)
		p.hangIfAsked(Workers)
		var final []*kgo.Record
		failed.Store(false)
		for _, job := range jobs {
			outcome := saleOf(job).outcome()
			job.Ack(outcome)
			if outcome != kgo.AckRelease {
				final = append(final, job)
			}
		}
		if client.FlushAcks(p.alive) == nil && !failed.Load() {
			p.history.noteAll(finished(Workers), final)
		}
	}
}

// jobsAreDone allows a dead letter for a good job, since faults can use up its deliveries.
func (c *check) jobsAreDone(ctx context.Context) error {
	described, err := kadm.NewClient(c.operator).DescribeShareGroupOffsets(ctx, Workers)
	if err := errors.Join(err, described.Error()); err != nil {
		return err
	}
	for _, job := range c.logs[Jobs] {
		// Apache Kafka stores a new start offset only with the next acknowledgement.
		at, known := described[Workers].Offsets.Lookup(Jobs, job.Partition)
		if !known || at.StartOffset <= job.Offset && at.Lag != 0 {
			return fmt.Errorf("%s is unfinished: the group is at offset %d with a lag of %d", place(job), at.StartOffset, at.Lag)
		}
	}
	letters, err := c.readPlain(ctx, DeadLetters)
	if err != nil {
		return err
	}
	dead := count(letters)
	for _, job := range c.logs[Jobs] {
		switch s := saleOf(job); {
		case dead[s] > 0:
		case !c.history.has(received(Workers), s):
			return fmt.Errorf("%s was skipped", place(job))
		case s.outcome() != kgo.AckAccept:
			return fmt.Errorf("%s has failed, and has no dead letter", place(job))
		}
	}
	c.history.noteAll(finished(Workers), c.logs[Jobs])
	c.totals.DeadLetters = len(dead)
	return nil
}
