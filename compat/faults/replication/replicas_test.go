package replication

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"reflect"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// storedBatch is a record batch in a segment file.
type storedBatch struct {
	first, last int64
	epoch       int32
	data        []byte
}

func (b storedBatch) String() string {
	return fmt.Sprintf("offsets %d to %d of epoch %d in %d bytes", b.first, b.last, b.epoch, len(b.data))
}

// replica is the log of a partition on one broker's disk. Brokers roll their segments at different offsets, so it does
// not matter which file a batch is in.
type replica []storedBatch

func (n *node) segments(p partition) []string {
	files, _ := filepath.Glob(filepath.Join(n.dir, p.String(), "*.log")) // the pattern is valid
	return files
}

// readReplica returns the batches up to the first that is damaged or incomplete, for which it also returns an error.
func (n *node) readReplica(p partition) (r replica, err error) {
	files := n.segments(p)
	if len(files) == 0 {
		return nil, fmt.Errorf("%v has no segment of %v", n, p)
	}
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			return r, err
		}
		if r, err = r.appendSegment(data); err != nil {
			return r, fmt.Errorf("%s: %w", file, err)
		}
	}
	return r, nil
}

func (r replica) appendSegment(data []byte) (replica, error) {
	const lengthAt, logOverhead, checksummedFrom = 8, 12, 21
	table := crc32.MakeTable(crc32.Castagnoli)
	for len(data) > 0 {
		var b kmsg.RecordBatch
		if len(data) < checksummedFrom || b.ReadFrom(data) != nil {
			return r, fmt.Errorf("the batch after offset %d is incomplete", r.end()-1)
		}
		size := logOverhead + int(binary.BigEndian.Uint32(data[lengthAt:]))
		if size < checksummedFrom || size > len(data) || crc32.Checksum(data[checksummedFrom:size], table) != uint32(b.CRC) {
			return r, fmt.Errorf("the batch after offset %d is damaged", r.end()-1)
		}
		next := storedBatch{b.FirstOffset, b.FirstOffset + int64(b.LastOffsetDelta), b.PartitionLeaderEpoch, data[:size]}
		if len(r) > 0 && (next.first < r.end() || next.epoch < r[len(r)-1].epoch) {
			return r, fmt.Errorf("%v follow %v", next, r[len(r)-1])
		}
		r, data = append(r, next), data[size:]
	}
	return r, nil
}

func (r replica) end() int64 {
	if len(r) == 0 {
		return 0
	}
	return r[len(r)-1].last + 1
}

// from drops the batches below the log start offset, which brokers delete at different times.
func (r replica) from(start int64) replica {
	for len(r) > 0 && r[0].last < start {
		r = r[1:]
	}
	return r
}

// outsideTransactions drops transactional batches. The cleaner removes an aborted one although no record replaces it.
func (r replica) outsideTransactions() replica {
	const attributesAt, transactional = 21, 0x10
	return slices.DeleteFunc(slices.Clone(r), func(b storedBatch) bool {
		return binary.BigEndian.Uint16(b.data[attributesAt:])&transactional != 0
	})
}

func (r replica) records() (all []record) {
	var stored kmsg.FetchResponseTopicPartition
	for _, b := range r {
		stored.RecordBatches = append(stored.RecordBatches, b.data...)
	}
	fetched, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{}, &stored, kgo.DefaultDecompressor(), nil)
	for _, r := range fetched.Records {
		all = append(all, recordOf(r))
	}
	return all
}

func (b storedBatch) recordsFrom(start int64) []record {
	return slices.DeleteFunc(replica{b}.records(), func(r record) bool { return r.offset < start })
}

// compare returns the first difference between two replicas of a partition. They must be equal byte for byte, unless
// each is compacted in its own time: then neither may lack a record that it has no newer one for. Each also cuts the
// batch that holds the log start in its own time.
func (r replica) compare(other replica, p partition, start int64) error {
	if p.compacted() {
		differ := missing(r.outsideTransactions().records(), p, other.records())
		differ = append(differ, missing(other.outsideTransactions().records(), p, r.records())...)
		if len(differ) > 0 {
			return fmt.Errorf("only one has the record at offset %d with key %q", differ[0].offset, differ[0].key)
		}
		return nil
	}
	for i := range min(len(r), len(other)) {
		same := bytes.Equal(r[i].data, other[i].data)
		if !same && r[i].first < start {
			same = r[i].epoch == other[i].epoch && reflect.DeepEqual(r[i].recordsFrom(start), other[i].recordsFrom(start))
		}
		if !same {
			return fmt.Errorf("one has %v, the other %v", r[i], other[i])
		}
	}
	if len(r) != len(other) {
		return fmt.Errorf("one ends at %d, the other at %d", r.end(), other.end())
	}
	return nil
}

// awaitEqualReplicas waits until the replicas of every partition are equal, those of the internal topics included.
func (c *cluster) awaitEqualReplicas() {
	c.t.Helper()
	var size, partitions int
	c.await("equal replicas", func(ctx context.Context) error {
		s := c.awaitHealthy()
		starts, err := c.listOffsets(ctx, c.admin.ListStartOffsets)
		if err != nil {
			return err
		}
		size, partitions = 0, len(s.partitions)
		for name, p := range s.partitions {
			if name.topic == tombstoneTopic {
				continue // each replica drops tombstones in its own time; see awaitHistoryOfKeys
			}
			if name.ofReaders() {
				continue // retention goes on in them, and the responses are what is checked
			}
			for _, id := range p.Replicas {
				if c.tiered(name.topic) {
					starts[name] = max(starts[name], c.node(id).localStart(name))
				}
			}
			var first replica
			for i, id := range p.Replicas {
				r, err := c.node(id).readReplica(name)
				if err != nil {
					return err
				}
				if r = r.from(starts[name]); i == 0 {
					first = r
				} else if err := first.compare(r, name, starts[name]); err != nil {
					return fmt.Errorf("%v differs between brokers %d and %d: %w", name, p.Replicas[0], id, err)
				}
				for _, b := range r {
					size += len(b.data)
				}
			}
		}
		return nil
	})
	c.note("the replicas of %d partitions are equal: %.1f MB compared", partitions, float64(size)/1e6)
}

// checkDisks looks at the disks while all brokers are down after a power cut. A consumer would notice an unsynced
// replica only if it happened to be elected, so this finds what the other checks may miss.
func (l *load) checkDisks() {
	promised := map[partition][]record{}
	l.update(func() {
		for _, p := range loadPartitions() {
			for _, log := range [][]record{l.acknowledged[p], l.read[p]} {
				promised[p] = append(promised[p], log[max(0, len(log)-1):]...)
			}
		}
	})
	for _, p := range loadPartitions() {
		if promised[p] = l.cluster.outsideBucket(p, promised[p]); len(promised[p]) == 0 {
			continue
		}
		var holders []int32
		for _, n := range l.cluster.nodes {
			if n.holds(p, promised[p]) {
				holders = append(holders, n.id)
			}
		}
		if len(holders) < minISR {
			l.violate(ruleSynced, "after the power cut only brokers %v have %v of %v", holders, promised[p], p)
		}
	}
}

// holds reports whether the records are in the segment files of a partition, which may have a torn tail or be in the
// middle of a compaction, or in the commit log.
func (n *node) holds(p partition, records []record) bool {
	files, _ := filepath.Glob(filepath.Join(n.dir, p.String(), "*.log*")) // the pattern is valid
	for _, file := range slices.Backward(files) {
		data, _ := os.ReadFile(file) // an unreadable file holds nothing
		intact, _ := replica{}.appendSegment(data)
		if records = missing(records, p, intact.records()); len(records) == 0 {
			return true
		}
	}
	for _, data := range n.commitLogEntries(p) {
		intact, _ := replica{}.appendSegment(data)
		if records = missing(records, p, intact.records()); len(records) == 0 {
			return true
		}
	}
	return false
}

// commitLogEntries returns the appends to a partition that are in the commit log. It finds them by the partition's
// name.
func (n *node) commitLogEntries(p partition) (entries [][]byte) {
	const kindAppend, lengthAfterName = 1, 36
	file, _ := os.ReadFile(filepath.Join(n.dir, "gregor-commitlog")) // a missing file holds nothing
	prefix := append(binary.BigEndian.AppendUint16([]byte{kindAppend}, uint16(len(p.String()))), p.String()...)
	for _, entry := range bytes.Split(file, prefix)[1:] {
		if len(entry) >= lengthAfterName+4 {
			length, data := binary.BigEndian.Uint32(entry[lengthAfterName:]), entry[lengthAfterName+4:]
			entries = append(entries, data[:min(int(length), len(data))])
		}
	}
	return entries
}
