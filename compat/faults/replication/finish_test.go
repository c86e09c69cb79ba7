package replication

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// finish stops the clients, runs every check, and returns the records that were lost after acks=1.
func (l *load) finish() (lostAcksOne []record) {
	c := l.cluster
	c.t.Helper()
	l.awaitRecovery()
	timer := time.AfterFunc(patience, l.abort)
	l.writers.stop()
	if !timer.Stop() {
		c.t.Errorf("the clients did not finish their writes within %v", patience)
	}
	c.awaitEqualReplicas() // also the acks=1 records and the last markers are replicated now
	c.awaitOffloaded()
	f := c.readFinal()
	c.await("the readers to reach the end", func(context.Context) (err error) {
		must(c.t, l.verdict())
		l.update(func() { err = errors.Join(reached(l.read, f.logs), reached(l.readCommitted, f.committed)) })
		return err
	})
	l.readers.stop()
	l.check(f)
	lostAcksOne = l.lostAcksOne(f)
	c.note("%s; lost after acks=1: %d", l.summary(), len(lostAcksOne))
	must(c.t, l.verdict())
	return lostAcksOne
}

func lastOffset(log []record) int64 {
	if len(log) == 0 {
		return -1
	}
	return log[len(log)-1].offset
}

func reached(read, logs map[partition][]record) error {
	for p, log := range logs {
		if lastOffset(read[p]) < lastOffset(log) {
			return fmt.Errorf("%v is read up to offset %d of %d", p, lastOffset(read[p]), lastOffset(log))
		}
	}
	return nil
}

// readFinal reads everything with new clients, once nothing is written and no transaction is open.
func (c *cluster) readFinal() (f final) {
	c.t.Helper()
	var ends map[partition]int64
	c.await("the last records to be committed", func(ctx context.Context) (err error) {
		if f.starts, ends, err = c.stableOffsets(ctx, loadPartitions()); err != nil {
			return err
		}
		offsets, err := c.admin.FetchOffsets(kadm.RequireStable(ctx), transactionGroup)
		offset, _ := offsets.Lookup(transactionTopic, 0)
		f.transactionOffset = offset.At
		return errors.Join(err, offsets.Error())
	})
	f.logs = c.consume(f.starts, ends)
	starts := map[partition]int64{}
	for _, p := range partitionsOf(transactionTopic) {
		starts[p] = f.starts[p]
	}
	f.committed = c.consume(starts, ends, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	return f
}

// stableOffsets returns where partitions start and end. It fails while the last stable offset of one is below the end
// of its log on the disk.
func (c *cluster) stableOffsets(ctx context.Context, partitions []partition) (starts, ends map[partition]int64, err error) {
	s, err := c.describe(ctx, c.nodes[0])
	if err != nil {
		return nil, nil, err
	}
	if starts, err = c.listOffsets(ctx, c.admin.ListStartOffsets); err != nil {
		return nil, nil, err
	}
	if ends, err = c.listOffsets(ctx, c.admin.ListCommittedOffsets); err != nil {
		return nil, nil, err
	}
	wanted := map[partition]int64{}
	for _, p := range partitions {
		described, ok := s.partitions[p]
		if !ok || described.Leader < 0 {
			return nil, nil, fmt.Errorf("%v has no leader", p)
		}
		replica, err := c.node(described.Leader).readReplica(p)
		if err != nil {
			return nil, nil, err
		}
		if end := max(replica.end(), starts[p]); ends[p] != end {
			return nil, nil, fmt.Errorf("the last stable offset of %v is %d, and its log ends at %d", p, ends[p], end)
		}
		wanted[p] = starts[p]
	}
	return wanted, ends, nil
}

// listOffsets calls one of the admin client's List methods for all topics but the internal ones.
func (c *cluster) listOffsets(
	ctx context.Context, list func(context.Context, ...string) (kadm.ListedOffsets, error),
) (map[partition]int64, error) {
	listed, err := list(ctx)
	offsets := map[partition]int64{}
	listed.Each(func(o kadm.ListedOffset) { offsets[partition{o.Topic, o.Partition}] = o.Offset })
	return offsets, errors.Join(err, listed.Error())
}

// consume reads the partitions in starts up to their ends.
func (c *cluster) consume(starts, ends map[partition]int64, opts ...kgo.Opt) map[partition][]record {
	c.t.Helper()
	client := c.newClient(append(opts, consumeFrom(starts), kgo.KeepControlRecords())...)
	defer client.Close()
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	logs, next := map[partition][]record{}, maps.Clone(starts)
	for p := range starts {
		for next[p] < ends[p] {
			fetches := client.PollFetches(ctx)
			if errs := fetches.Errors(); len(errs) > 0 {
				c.t.Fatalf("%v is read up to offset %d of %d: %v", p, next[p], ends[p], errs)
			}
			for r := range fetches.RecordsAll() {
				from := partition{r.Topic, r.Partition}
				if next[from] = r.Offset + 1; !r.Attrs.IsControl() {
					logs[from] = append(logs[from], recordOf(r))
				}
			}
		}
	}
	return logs
}
