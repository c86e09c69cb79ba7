package apptest

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// backlog is enough sales for every partition and every fate of a job.
const backlog = 7

// sell writes sales with random pauses.
func (p *process) sell() {
	random := p.random()
	pause := func() time.Duration { return time.Duration(random.Int64N(int64(2 * p.options.Pace))) }
	for p.takeTurn(p.working) == nil {
		p.report("producer", p.write(p.alive, p.options.Batch, 2*pause()))
		<-p.writing
		select {
		case <-p.working.Done():
			return
		case <-p.rush:
		case <-time.After(pause()):
		}
	}
}

// takeTurn waits for the write in flight. Nobody else writes until the caller receives from p.writing.
func (p *process) takeTurn(ctx context.Context) error {
	select {
	case p.writing <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// write sends the records of new sales, whose reminders have a delay. One that fails may or may not be stored.
func (p *process) write(ctx context.Context, sales int, delay time.Duration) error {
	var records []*kgo.Record
	for range sales {
		s := p.history.next()
		records = append(records, p.schema.order(s), s.record(Jobs, nil))
		if !p.cluster.Kafka {
			records = append(records, s.reminder(delay))
		}
	}
	results := make(chan error, len(records))
	for _, r := range records {
		p.producer.Produce(p.alive, r, func(r *kgo.Record, err error) {
			if err == nil {
				p.history.note(written(r.Topic), saleOf(r))
			}
			results <- err
		})
	}
	for range records { // ProduceSync would wait for a record in flight even after the end of ctx
		select {
		case err := <-results:
			if err != nil {
				return err
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

func (p *process) writeBacklog(ctx context.Context) error {
	if err := p.write(ctx, backlog, p.options.MoveTime); err != nil {
		return fmt.Errorf("%w: %w", ErrWrites, err)
	}
	return nil
}

func (c *check) writesAreAccepted(ctx context.Context) error { return c.write(ctx, partitions, 0) }

// recordsAreKept also reads the topics for the invariants after it.
func (c *check) recordsAreKept(ctx context.Context) error {
	for _, topic := range []string{Orders, Jobs, Later} {
		records, err := c.readPlain(ctx, topic)
		if err != nil {
			return err
		}
		var last [partitions]sale
		for _, r := range records {
			s := saleOf(r)
			if s <= last[r.Partition] || s.partition() != r.Partition || s > c.history.last() {
				return wrongf("%s follows sale %d", place(r), last[r.Partition])
			}
			last[r.Partition] = s
		}
		found := count(records)
		for _, s := range c.history.all(written(topic)) {
			if found[s] == 0 {
				return fmt.Errorf("%s lacks sale %d", topic, s)
			}
		}
		c.history.noteAll(written(topic), records)
		c.logs[topic] = records
	}
	c.totals.Orders = len(c.logs[Orders])
	return nil
}

// readPlain reads a topic without transactions. Some clients would hand a marker there to the application.
func (c *check) readPlain(ctx context.Context, topic string) ([]*kgo.Record, error) {
	records, err := c.read(ctx, topic)
	if i := slices.IndexFunc(records, isMarker); i >= 0 {
		return nil, wrongf("%s-%d has a marker at offset %d", topic, records[i].Partition, records[i].Offset)
	}
	return records, err
}

func count(records []*kgo.Record) map[sale]int {
	counts := map[sale]int{}
	for _, r := range records {
		counts[saleOf(r)]++
	}
	return counts
}
