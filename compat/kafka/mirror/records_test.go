package mirror

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/compat/internal/poll"
)

// numbered returns records that compress well, for the partitions in turn.
func numbered(topic, prefix string, count, partitions int) []*kgo.Record {
	records := make([]*kgo.Record, count)
	for i := range records {
		records[i] = &kgo.Record{
			Topic: topic, Partition: int32(i % partitions), Key: fmt.Append(nil, "key-", i%5),
			Value: fmt.Appendf(nil, "%s-%d-%s", prefix, i, strings.Repeat("x", 30)),
		}
	}
	return records
}

func (c *side) write(records []*kgo.Record, opts ...kgo.Opt) {
	c.t.Helper()
	client := c.client(opts...)
	defer client.Close()
	must(c.t, client.ProduceSync(c.t.Context(), records...).FirstErr())
}

// begin writes the records in a transaction, and leaves it open.
func (c *side) begin(id string, records []*kgo.Record) (end func(kgo.TransactionEndTry)) {
	c.t.Helper()
	client := c.client(kgo.TransactionalID(id), kgo.TransactionTimeout(5*patience))
	must(c.t, client.BeginTransaction())
	must(c.t, client.ProduceSync(c.t.Context(), records...).FirstErr())
	return func(how kgo.TransactionEndTry) { must(c.t, client.EndTransaction(c.t.Context(), how)) }
}

func (c *side) bounds(topic string, partition int32) (start, end int64) {
	c.t.Helper()
	poll.Until(c.t, patience, func() error {
		starts, startErr := c.admin.ListStartOffsets(c.t.Context(), topic)
		ends, endErr := c.admin.ListEndOffsets(c.t.Context(), topic)
		last, ok := ends.Lookup(topic, partition)
		start, end = starts[topic][partition].Offset, last.Offset
		return cmp.Or(startErr, endErr, starts.Error(), ends.Error(), expectf(ok, "%s-%d is missing", topic, partition))
	})
	return start, end
}

func (c *side) fetch(topic string, partition int32, offset int64, isolation int8) (got *kmsg.FetchResponseTopicPartition) {
	c.t.Helper()
	poll.Until(c.t, patience, func() error {
		metadata, err := c.admin.Metadata(c.t.Context(), topic)
		if err != nil {
			return err
		}
		detail, req, p := metadata.Topics[topic], kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset, p.PartitionMaxBytes, req.IsolationLevel = partition, offset, 1<<20, isolation
		req.Topics = []kmsg.FetchRequestTopic{{Topic: topic, TopicID: detail.ID, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
		resp, err := req.RequestWith(c.t.Context(), c.raw.Broker(int(detail.Partitions[partition].Leader)))
		if err != nil {
			return err
		}
		got = &resp.Topics[0].Partitions[0]
		return expectf(len(got.RecordBatches) > 0, "%s-%d has nothing at offset %d with isolation level %d: %v, stable up to %d",
			topic, partition, offset, isolation, kerr.ErrorForCode(got.ErrorCode), got.LastStableOffset)
	})
	return got
}

// batches returns the stored bytes of partition 0 without the leader epochs, and without the batches that only fill a gap.
// It also leaves out the batch in which a trim ends, which gregor cuts.
func (c *side) batches(topic string) (all []string) {
	c.t.Helper()
	start, end := c.bounds(topic, 0)
	for at := start; at < end; {
		data := c.fetch(topic, 0, at, 0).RecordBatches
		for len(data) > 12 && len(data) >= 12+int(binary.BigEndian.Uint32(data[8:])) {
			entry := data[:12+binary.BigEndian.Uint32(data[8:])]
			data, at = data[len(entry):], int64(binary.BigEndian.Uint64(entry))+1
			format, attributes := entry[16], entry[17]
			if format == 2 {
				var b kmsg.RecordBatch
				must(c.t, b.ReadFrom(entry))
				b.PartitionLeaderEpoch = 0
				entry, attributes, at = b.AppendTo(nil), byte(b.Attributes), at+int64(b.LastOffsetDelta)
				if (b.NumRecords == 0 && b.ProducerID < 0) || b.FirstOffset < start {
					continue
				}
			}
			all = append(all, fmt.Sprintf("format %d codec %d: %x", format, attributes&7, entry))
		}
	}
	return all
}

// record is what the tests compare of a record that a client has read.
type record struct {
	partition int32
	offset    int64
	value     string
}

// read returns the records of the first partitions in order. It fails unless it reaches their high watermarks.
func (c *side) read(topic string, partitions int32, committed bool) (all []record) {
	c.t.Helper()
	options, isolation := kgo.ProcessFetchPartitionOpts{}, int8(0)
	if committed {
		options.IsolationLevel, isolation = kgo.ReadCommitted(), 1
	}
	for p := range partitions {
		start, end := c.bounds(topic, p)
		for options.Offset = start; options.Offset < end; {
			response := c.fetch(topic, p, options.Offset, isolation)
			fetched, next := kgo.ProcessFetchPartition(options, response, kgo.DefaultDecompressor(), nil)
			must(c.t, fetched.Err)
			for _, r := range fetched.Records {
				all = append(all, record{p, r.Offset, string(r.Value)})
			}
			options.Offset = next
		}
	}
	return all
}

func valuesOf(records []record) (values []string) {
	for _, r := range records {
		values = append(values, r.value)
	}
	return values
}

func difference[T comparable](what string, got, want []T) error {
	i := 0
	for i < min(len(got), len(want)) && got[i] == want[i] {
		i++
	}
	return expectf(slices.Equal(got, want), "%s: got %d items, want %d; at %d got %.300s, want %.300s", what, len(got), len(want),
		i, fmt.Sprint(got[i:min(i+1, len(got))]), fmt.Sprint(want[i:min(i+1, len(want))]))
}

func expectSame[T comparable](t *testing.T, what string, got, want []T) {
	t.Helper()
	if err := difference(what, got, want); err != nil {
		t.Error(err)
	}
}

// committed returns the group's offset in each partition of the topic that has one.
func (c *side) committed(group, topic string) map[int32]int64 {
	c.t.Helper()
	offsets := map[int32]int64{}
	poll.Until(c.t, patience, func() error {
		fetched, err := c.admin.FetchOffsets(c.t.Context(), group)
		for p, o := range fetched[topic] {
			offsets[p] = o.At
		}
		return cmp.Or(err, fetched.Error())
	})
	return offsets
}
