package simulation

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/systemtopic"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/batch"
)

// record is a key and a value, which is empty in a tombstone.
type record struct{ key, value string }

// table returns the last value of each key, which is what compaction must keep.
func table(records []record) map[string]string {
	last := map[string]string{}
	for _, r := range records {
		last[r.key] = r.value
	}
	maps.DeleteFunc(last, func(_, value string) bool { return value == "" })
	return last
}

// check commits one more transaction, and requires that the group and both topics have the committed transactions and
// no others. Markers and high watermarks may lag for a moment, but a wrong record fails the run at once.
func (p *processor) check() {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.run
	p.started = false // so that it reads the group's offset
	r.await(ErrUnavailable, "committing a transaction", maxWait, func() error { return p.transact(true) })
	var want []record
	for _, t := range p.committed {
		want = append(want, record{string(t.key()), string(t.value())})
	}
	r.await(ErrRecords, "reading the tiered topic", maxWait, func() error { return r.checkTiered(want) })
	r.await(ErrRecords, "reading the compacted topic", maxWait, func() error { return r.checkCompacted(want) })
}

func (r *run) checkTiered(want []record) error {
	got, err := r.consumeCommitted(tieredTopic)
	if err != nil {
		return err
	}
	if len(got) > len(want) || !slices.Equal(got, want[:len(got)]) {
		r.failf("%w: the tiered topic has %v, but %v were committed", ErrRecords, got, want)
	}
	if len(got) < len(want) {
		return fmt.Errorf("it has %d of %d records", len(got), len(want))
	}
	return nil
}

// offloaded reports whether offset 0 of the tiered topic has left all disks.
func (r *run) offloaded() bool {
	return !slices.ContainsFunc(r.nodes, func(n *node) bool {
		log, _ := n.read(&partition{topic: tieredTopic}) // not every node has a replica
		first, err := batch.ReadHeader(log)
		return err == nil && first.BaseOffset == 0
	})
}

func (r *run) checkCompacted(want []record) error {
	got, err := r.consumeCommitted(compactedTopic)
	if err != nil {
		return err
	}
	rest := want
	for _, found := range got {
		i := slices.Index(rest, found)
		if i < 0 {
			r.failf("%w: the compacted topic has %v, which is aborted, doubled or out of order", ErrRecords, found)
		}
		rest = rest[i+1:]
	}
	if !maps.Equal(table(got), table(want)) {
		return fmt.Errorf("its last values are %v, but %v were committed", table(got), table(want))
	}
	r.compacted = len(want) - len(got)
	return nil
}

// consumeCommitted reads the only partition of a topic from offset 0, with the isolation level read_committed.
func (r *run) consumeCommitted(topic string) (records []record, err error) {
	leader, err := r.admin.findLeader(r.ctx, &partition{topic: topic})
	if err != nil {
		return nil, err
	}
	for offset := int64(0); ; {
		req := kafkatest.FetchRequest(topic, 0, offset, 0)
		req.IsolationLevel = 1
		resp, err := ask[*kmsg.FetchResponse](r.ctx, r.admin, leader, shortTimeout, req)
		if err != nil {
			return nil, err
		}
		options := kgo.ProcessFetchPartitionOpts{Offset: offset, IsolationLevel: kgo.ReadCommitted()}
		got, next := kgo.ProcessFetchPartition(options, &resp.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
		if got.Err != nil {
			return nil, fmt.Errorf("%s at offset %d: %w", hostName(leader), offset, got.Err)
		}
		if next == offset {
			return records, nil
		}
		for _, found := range got.Records {
			records = append(records, record{string(found.Key), string(found.Value)})
		}
		offset = next
	}
}

// checkReplicasAgree compares the disks for the topics that have no producer: the processor's and the internal ones.
func (r *run) checkReplicasAgree() error {
	m, err := r.admin.metadata(r.ctx, r.admin.anyNode())
	if err != nil {
		return err
	}
	for _, name := range r.processorTopics() {
		p := &partition{topic: name}
		if err := r.compareReplicas(p, describe(m, p).Replicas); err != nil {
			return fmt.Errorf("%s: %w", p, err)
		}
	}
	return nil
}

// compareReplicas allows for each replica deleting and compacting at its own time. Two replicas agree if one is the end
// of the other or, in a compacted topic, if they have the same last values.
func (r *run) compareReplicas(p *partition, replicas []int32) error {
	var previousLog []byte
	var previousTable map[string]string
	for _, n := range r.nodes {
		if !slices.Contains(replicas, n.id) {
			continue
		}
		log, err := n.read(p)
		if err != nil {
			return err
		}
		records, err := committedRecords(log)
		if err != nil {
			return fmt.Errorf("on the disk of %s: %w", n.name(), err)
		}
		agree := maps.Equal(table(records), previousTable)
		if p.topic == tieredTopic || p.topic == systemtopic.RemoteMetadata {
			agree = bytes.HasSuffix(log, previousLog) || bytes.HasSuffix(previousLog, log)
		}
		if previousTable != nil && !agree {
			return fmt.Errorf("%s differs from another of the replicas %v", n.name(), replicas)
		}
		previousLog, previousTable = log, table(records)
	}
	return nil
}

// committedRecords verifies and decodes a log that has at most one transactional producer.
func committedRecords(log []byte) (committed []record, err error) {
	const commitMarkerKey = "\x00\x00\x00\x01"
	var open []record
	var reader batch.Reader
	for len(log) > 0 {
		header, err := batch.ReadHeader(log)
		if err != nil {
			return nil, err
		}
		b := log[:min(header.Size(), len(log))]
		log = log[len(b):]
		if err := batch.Verify(b); err != nil {
			return nil, err
		}
		if err := reader.Reset(b, 0); err != nil {
			return nil, err
		}
		for next := (batch.Record{}); reader.Next(&next); {
			switch found := (record{string(next.Key), string(next.Value)}); {
			case header.Control() && found.key == commitMarkerKey:
				committed = append(committed, open...)
				open = nil
			case header.Control():
				open = nil
			case header.Transactional():
				open = append(open, found)
			default:
				committed = append(committed, found)
			}
		}
		if err := reader.Err(); err != nil {
			return nil, err
		}
	}
	return committed, nil
}
