package kafkatest

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/log/batch"
)

// ProduceRequest is a request for one partition.
func ProduceRequest(topic string, partition int32, acks int16, records []byte) *kmsg.ProduceRequest {
	r := kmsg.NewPtrProduceRequest()
	r.Acks = acks
	r.TimeoutMillis = 5000
	rt := kmsg.NewProduceRequestTopic()
	rt.Topic = topic
	rp := kmsg.NewProduceRequestTopicPartition()
	rp.Partition, rp.Records = partition, records
	rt.Partitions = append(rt.Partitions, rp)
	r.Topics = append(r.Topics, rt)
	return r
}

// Produce sends one batch with acks -1 and returns the response for its partition.
func (c *Client) Produce(topic string, partition int32, records []byte) kmsg.ProduceResponseTopicPartition {
	c.T.Helper()
	resp := Do[*kmsg.ProduceResponse](c, 9, ProduceRequest(topic, partition, -1, records))
	return resp.Topics[0].Partitions[0]
}

// FetchRequest is a request for one partition that waits up to maxWait for a byte.
func FetchRequest(topic string, partition int32, offset int64, maxWait time.Duration) *kmsg.FetchRequest {
	r := kmsg.NewPtrFetchRequest()
	r.MaxWaitMillis = int32(maxWait.Milliseconds())
	r.MinBytes, r.MaxBytes, r.SessionEpoch = 1, 1<<20, -1
	rt := kmsg.NewFetchRequestTopic()
	rt.Topic = topic
	rp := kmsg.NewFetchRequestTopicPartition()
	rp.Partition, rp.FetchOffset, rp.PartitionMaxBytes = partition, offset, 1<<20
	rp.CurrentLeaderEpoch = -1
	rt.Partitions = append(rt.Partitions, rp)
	r.Topics = append(r.Topics, rt)
	return r
}

// Fetch reads one partition.
func (c *Client) Fetch(topic string, partition int32, offset int64, maxWait time.Duration) kmsg.FetchResponseTopicPartition {
	c.T.Helper()
	resp := Do[*kmsg.FetchResponse](c, 12, FetchRequest(topic, partition, offset, maxWait))
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		c.T.Fatalf("answer is %+v", resp)
	}
	return resp.Topics[0].Partitions[0]
}

func ListOffsetsRequest(topic string, timestamp int64, partitions ...int32) *kmsg.ListOffsetsRequest {
	r := kmsg.NewPtrListOffsetsRequest()
	r.ReplicaID = -1
	rt := kmsg.NewListOffsetsRequestTopic()
	rt.Topic = topic
	for _, p := range partitions {
		rp := kmsg.NewListOffsetsRequestTopicPartition()
		rp.Partition, rp.Timestamp = p, timestamp
		rt.Partitions = append(rt.Partitions, rp)
	}
	r.Topics = append(r.Topics, rt)
	return r
}

// ListOffset shows error, timestamp, offset and epoch of the first partition.
func (c *Client) ListOffset(version int16, r *kmsg.ListOffsetsRequest) string {
	c.T.Helper()
	got := Do[*kmsg.ListOffsetsResponse](c, version, r).Topics[0].Partitions[0]
	return fmt.Sprint(got.ErrorCode, got.Timestamp, got.Offset, got.LeaderEpoch)
}

func DeleteRecordsRequest(topic string, partition int32, offsets ...int64) *kmsg.DeleteRecordsRequest {
	r := kmsg.NewPtrDeleteRecordsRequest()
	rt := kmsg.NewDeleteRecordsRequestTopic()
	rt.Topic = topic
	for _, offset := range offsets {
		rt.Partitions = append(rt.Partitions, kmsg.DeleteRecordsRequestTopicPartition{Partition: partition, Offset: offset})
	}
	r.Topics = append(r.Topics, rt)
	return r
}

func LeaderEpochRequest(topic string, partition, current, epoch int32) *kmsg.OffsetForLeaderEpochRequest {
	r := kmsg.NewPtrOffsetForLeaderEpochRequest()
	rt := kmsg.NewOffsetForLeaderEpochRequestTopic()
	rt.Topic = topic
	rp := kmsg.NewOffsetForLeaderEpochRequestTopicPartition()
	rp.Partition, rp.CurrentLeaderEpoch, rp.LeaderEpoch = partition, current, epoch
	rt.Partitions = append(rt.Partitions, rp)
	r.Topics = append(r.Topics, rt)
	return r
}

// CommittedValues are all values of a partition as a read_committed consumer gets them.
func (c *Client) CommittedValues(topic string, partition int32) []string {
	c.T.Helper()
	var out []string
	for offset := int64(0); ; {
		r := FetchRequest(topic, partition, offset, 0)
		r.IsolationLevel = 1
		got := Do[*kmsg.FetchResponse](c, 12, r).Topics[0].Partitions[0]
		next := offset
		aborting := map[int64]bool{}
		for set := got.RecordBatches; len(set) >= batch.HeaderSize; {
			h, err := batch.ReadHeader(set)
			if err != nil {
				c.T.Fatal(err)
			}
			if h.Size() > len(set) {
				break
			}
			for _, a := range got.AbortedTransactions {
				if h.BaseOffset+int64(h.LastDelta) >= a.FirstOffset && h.ProducerID == a.ProducerID {
					aborting[a.ProducerID] = true
				}
			}
			switch {
			case h.Control():
				// An aborted transaction ends with its marker; a later one of the producer is in the list by itself.
				got.AbortedTransactions = slices.DeleteFunc(got.AbortedTransactions, func(a kmsg.FetchResponseTopicPartitionAbortedTransaction) bool {
					return a.ProducerID == h.ProducerID && a.FirstOffset < h.BaseOffset && aborting[a.ProducerID]
				})
				delete(aborting, h.ProducerID)
			case h.BaseOffset >= offset && !aborting[h.ProducerID]:
				out = append(out, Values(c.T, set[:h.Size()], offset)...)
			}
			next = h.BaseOffset + int64(h.LastDelta) + 1
			set = set[h.Size():]
		}
		if next == offset {
			return out
		}
		offset = next
	}
}
