package tiered

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/compat/bench/raw"
)

const (
	batchBytes, batchRecords = 64 << 10, 64
	segmentBatches           = 1024
	segmentBytes             = segmentBatches * batchBytes
)

// topic has one partition, whose batches all have the same size.
type topic struct {
	conn     *raw.Conn
	name     string
	requests *raw.Cycle
	batches  int64 // written so far
}

// newTopic creates a topic that keeps one or two segments on the disk, whether or not it is tiered.
func newTopic(c *raw.Conn, tiered bool) (*topic, error) {
	t := &topic{conn: c, name: "ordinary"}
	config := map[string]string{"segment.bytes": strconv.Itoa(segmentBytes), "retention.bytes": "1"}
	if config["file.delete.delay.ms"] = "0"; tiered {
		t.name = "tiered"
		config["remote.storage.enable"], config["retention.bytes"], config["local.retention.bytes"] = "true", "-1", "1"
	}
	batch, err := raw.AppendBatchOfSize(nil, batchBytes, batchRecords, time.Now().UnixMilli(), 1)
	if err != nil {
		return nil, err
	}
	t.requests = raw.NewCycle(inFlight, raw.ProduceRequest(t.name, []int32{0}, batch))
	return t, c.CreateTopic(t.name, 1, config)
}

const inFlight = 16

func checkProduce(frame []byte) error { return raw.CheckProduce(frame, 1) }

// write appends batches as fast as the broker takes them.
func (t *topic) write(batches int64) error {
	t.batches += batches
	p := raw.Pipeline{
		Conn: t.conn, Cycle: t.requests, InFlight: inFlight, Check: checkProduce, Answers: new(atomic.Int64), Limit: batches,
	}
	return p.Run(new(atomic.Bool))
}

// awaitDeletion waits until all closed segments have left the disk. Those of a tiered topic have then been copied.
func (t *topic) awaitDeletion() error {
	const earliestLocal = -4
	want := (t.batches - 1) / segmentBatches * segmentBatches * batchRecords
	request := &kmsg.ListOffsetsRequest{Version: 8, ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{{
		Topic:      t.name,
		Partitions: []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: earliestLocal}},
	}}}
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
		response, err := t.conn.Do(request)
		if err != nil || response.(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].Offset >= want {
			return err
		}
	}
	return fmt.Errorf("the segments of %s below offset %d are still local after a minute", t.name, want)
}

// consume reads batches from the start, with one request at a time and the limits of a Java consumer. Like the other
// readers of the benchmark, it drops the records in the kernel.
func (t *topic) consume(batches int64) error {
	const maxBytes, headBytes = 1 << 20, 256
	request, err := raw.NewFetchRequest(t.name, 0, maxBytes, 1, 10_000)
	if err != nil {
		return err
	}
	scratch := make([]byte, maxBytes)
	for read := int64(0); read < batches; {
		if err := request.Send(t.conn, read*batchRecords); err != nil {
			return err
		}
		frame, err := t.conn.Peek(4)
		if err != nil {
			return err
		}
		size := int(binary.BigEndian.Uint32(frame))
		if frame, err = t.conn.Peek(min(size, headBytes)); err != nil {
			return err
		}
		head, err := raw.ParseFetchHead(frame)
		if err != nil || head.Records < batchBytes || int64(binary.BigEndian.Uint64(frame[head.Size:])) != read*batchRecords {
			return errors.Join(err, fmt.Errorf("the batch at offset %d has not come", read*batchRecords))
		}
		if err := t.conn.Discard(size-len(frame), scratch); err != nil {
			return err
		}
		read += int64(head.Records / batchBytes)
	}
	return nil
}
