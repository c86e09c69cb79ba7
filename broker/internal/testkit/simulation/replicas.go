package simulation

import (
	"bytes"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"gregor/internal/config/systemtopic"
	"gregor/internal/testkit/apptest"
	"gregor/internal/testkit/readertest"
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

// awaitAgreement waits until checkReplicasAgree passes.
func (r *run) awaitAgreement(what string, limit time.Duration, s scope) {
	due := dueEnds{}
	r.await(ErrNotRepaired, what, limit, func() error { return r.checkReplicasAgree(s, due) })
}

// dueEnds has the highest log end of each partition at the first comparison, which all its replicas must reach.
type dueEnds map[string]int64

// dropInFlight cuts the logs of a partition to the shortest, once all have reached the end that is due. While a
// partition is written all the time, its followers may never be level with its leader.
func (d dueEnds) dropInFlight(partition string, logs [][]byte) {
	shortest, longest := int64(math.MaxInt64), int64(0)
	for _, log := range logs {
		_, end := batchesBelow(log, math.MaxInt64)
		shortest, longest = min(shortest, end), max(longest, end)
	}
	if _, noted := d[partition]; !noted {
		d[partition] = longest
	}
	if shortest < d[partition] || shortest == longest {
		return
	}
	for i, log := range logs {
		logs[i], _ = batchesBelow(log, shortest)
	}
}

// batchesBelow returns the start of a log up to an offset, and where that ends. It keeps what it cannot read.
func batchesBelow(log []byte, offset int64) (below []byte, end int64) {
	size := 0
	for header, b := range wholeBatches(log) {
		if header.BaseOffset >= offset {
			return log[:size], end
		}
		size, end = size+len(b), header.LastOffset()+1
	}
	return log, end
}

// checkReplicasAgree compares the disks for all topics but the drawn ones.
func (r *run) checkReplicasAgree(s scope, due dueEnds) error {
	if s == everything {
		clear(r.agreedUpTo)
	}
	m, err := r.admin.metadata(r.ctx, r.admin.anyNode())
	if err != nil {
		return err
	}
	for _, p := range r.allPartitions(m) {
		if r.drawnReplicas[p.topic] > 0 {
			continue // checkReplicas compares each of its replicas with what was sent
		}
		if err := r.compareReplicas(p, describe(m, p).Replicas, due); err != nil {
			return fmt.Errorf("%s: %w", p, err)
		}
	}
	return nil
}

// compareReplicas allows for each replica deleting and compacting at its own time. Two replicas agree if one is the end
// of the other or, in a compacted topic, if they have the same last values.
func (r *run) compareReplicas(p *partition, replicas []int32, due dueEnds) error {
	nodes := slices.DeleteFunc(slices.Clone(r.nodes), func(n *node) bool { return !slices.Contains(replicas, n.id) })
	var logs [][]byte
	for _, n := range nodes {
		log, err := n.readFrom(p, r.agreedUpTo[p.String()])
		if err != nil {
			return err
		}
		logs = append(logs, log)
	}
	due.dropInFlight(p.String(), logs)
	var previousLog []byte
	var previousTable map[string]string
	for i, n := range nodes {
		log := logs[i]
		records, err := committedRecords(log)
		if err != nil {
			return fmt.Errorf("on the disk of %s: %w", n.name(), err)
		}
		agree := maps.Equal(table(records), previousTable)
		if !isCompacted(p.topic) {
			agree = bytes.HasSuffix(log, previousLog) || bytes.HasSuffix(previousLog, log)
		}
		if previousTable != nil && !agree {
			return fmt.Errorf("%s differs from another of the replicas %v%s",
				n.name(), replicas, difference(table(records), previousTable))
		}
		previousLog, previousTable = log, table(records)
	}
	if isCompacted(p.topic) {
		return nil // its old records change, and stay few
	}
	// The last batch is read again, so that a replica which lacks everything new cannot pass as the end of another.
	for header := range wholeBatches(previousLog) {
		r.agreedUpTo[p.String()] = header.BaseOffset
	}
	return nil
}

// difference describes one key whose values differ, if there is one.
func difference(own, other map[string]string) string {
	for _, key := range slices.Concat(slices.Sorted(maps.Keys(own)), slices.Sorted(maps.Keys(other))) {
		if own[key] != other[key] {
			return fmt.Sprintf(": the key %q has the value %q instead of %q", key, own[key], other[key])
		}
	}
	return ""
}

func isCompacted(topic string) bool {
	if internal := systemtopic.Named(topic); internal != nil {
		return internal.Required["cleanup.policy"] == "compact"
	}
	return topic == apptest.Table || topic == readertest.Compacted
}

// committedRecords verifies and decodes a log that has at most one transactional producer.
func committedRecords(log []byte) (committed []record, err error) {
	const commitMarkerKey = "\x00\x00\x00\x01"
	var open []record
	err = eachBatch(log, func(header batch.Header, reader *batch.Reader) error {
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
		return nil
	})
	return committed, err
}
