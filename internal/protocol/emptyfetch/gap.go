package emptyfetch

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// earliestLocal asks ListOffsets for the first offset on the broker's own disk (KIP-405).
	earliestLocal = -4
	// tieredVersion is the first version of ListOffsets that knows earliestLocal.
	tieredVersion = 8
	// anyReplica is the replica id for which followers answer ListOffsets too.
	anyReplica    = -2
	consumer      = -1 // only the leader answers
	readCommitted = 1
)

// ErrRemote means that the broker is waiting for its store.
var ErrRemote = errors.New("the broker has not loaded the records from tiered storage")

// GapEnd returns the offset up to which a partition has no records, given a fetch of only that partition, outside a
// session, and the broker's empty response. It returns the offset of the fetch if nothing is proven, and the caller
// then fetches again. The request must have the topic's name, even in a version that does not send it.
func GapEnd(
	ctx context.Context, broker kmsg.Requestor, req *kmsg.FetchRequest, empty *kmsg.FetchResponseTopicPartition,
) (int64, error) {
	offset, end := req.Topics[0].Partitions[0].FetchOffset, readableEnd(req, empty)
	if end <= offset {
		return offset, nil
	}
	if err := checkLocal(ctx, broker, req, anyReplica); err != nil {
		return offset, err
	}
	// The watermarks of a response can be newer than its read of the log, so they hold only for a later read.
	resp, err := req.RequestWith(ctx, broker)
	if err != nil || resp.ThrottleMillis > 0 || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return offset, err
	}
	again := &resp.Topics[0].Partitions[0]
	if again.ErrorCode != 0 || len(again.RecordBatches) > 0 || again.PreferredReadReplica >= 0 ||
		readableEnd(req, again) < end {
		return offset, nil
	}
	if err := checkLocal(ctx, broker, req, anyReplica); err != nil { // the segment may have left the disk in between
		return offset, err
	}
	return end, nil
}

// Cause returns the error for the code with which a broker has answered a fetch of one partition. It is ErrRemote if the
// code stands for records that have yet to come from the store, because a Fetch response has no message to say so.
func Cause(ctx context.Context, broker kmsg.Requestor, req *kmsg.FetchRequest, code int16) error {
	retriable := code == kerr.NotLeaderForPartition.Code || code == kerr.KafkaStorageError.Code
	if retriable && errors.Is(checkLocal(ctx, broker, req, consumer), ErrRemote) {
		return ErrRemote
	}
	return kerr.ErrorForCode(code)
}

func readableEnd(req *kmsg.FetchRequest, p *kmsg.FetchResponseTopicPartition) int64 {
	if req.IsolationLevel == readCommitted && p.LastStableOffset >= 0 {
		return p.LastStableOffset
	}
	return p.HighWatermark
}

// checkLocal returns nil if the broker serves the offset of a fetch from its own disk.
func checkLocal(ctx context.Context, broker kmsg.Requestor, fetch *kmsg.FetchRequest, replicaID int32) error {
	fetched := fetch.Topics[0].Partitions[0]
	p := kmsg.NewListOffsetsRequestTopicPartition()
	p.Partition, p.CurrentLeaderEpoch, p.Timestamp = fetched.Partition, fetched.CurrentLeaderEpoch, earliestLocal
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID = replicaID
	req.Topics = []kmsg.ListOffsetsRequestTopic{
		{Topic: fetch.Topics[0].Topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}},
	}
	resp, err := req.RequestWith(ctx, broker)
	switch {
	case err != nil:
		return err
	case resp.Version < tieredVersion:
		return nil
	case len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1:
		return errors.New("the response to ListOffsets lacks the partition")
	}
	local := resp.Topics[0].Partitions[0]
	if err := kerr.ErrorForCode(local.ErrorCode); err != nil {
		return fmt.Errorf("listing the first local offset: %w", err)
	}
	if fetched.FetchOffset < local.Offset {
		return ErrRemote
	}
	return nil
}
