package follower

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/replication/fetchclient"
	"gregor/broker/internal/replication/logend"
	"gregor/broker/internal/replication/replica"
	"gregor/log"
	"gregor/log/batch"
)

// Keeper protects records from a leader that acts on restored metadata. Only KeepHead and KeepTail block.
type Keeper interface {
	// KeepHead must succeed before the records below offset are deleted, and KeepTail before those from offset on.
	KeepHead(p *replica.Partition, offset int64) error
	KeepTail(p *replica.Partition, offset int64) error
	// MayRepeat reports whether the leader may have other records under a leader epoch. Repeated says that it has.
	MayRepeat(p *replica.Partition, epoch int32) bool
	Repeated(*replica.Partition)
	// Agrees says that the leader has all records of the local log.
	Agrees(*replica.Partition)
}

// futureID is the replica id of a fetch that reads uncommitted records too, and claims nothing about the local log.
const futureID = -3

// toCompare returns the unverified partitions for which equal leader epochs do not prove equal records.
func (f *fetcher) toCompare() (partitions []*partition) {
	for p := range f.unverified {
		if !p.compared && f.Keeper.MayRepeat(p.Partition, p.At.LastEpoch) {
			partitions = append(partitions, p)
		}
	}
	return partitions
}

// compareEpochs truncates the last leader epoch of each partition whose leader has begun it with another batch.
func (f *fetcher) compareEpochs(ctx context.Context, partitions []*partition, version int16) error {
	for _, p := range partitions {
		ours, found := firstOfLastEpoch(p.Log)
		if !found {
			p.compared = true
			continue
		}
		theirs, err := f.leaderBatch(ctx, p, ours.BaseOffset, version)
		switch {
		case errors.As(err, new(connectionError)):
			return err
		case errors.Is(err, kerr.UnknownLeaderEpoch), errors.Is(err, kerr.NotLeaderForPartition):
			f.fail(p, err)
		case err == nil && contradicts(theirs, ours):
			f.Keeper.Repeated(p.Partition)
			f.truncate(ctx, p, ours.BaseOffset)
		default: // the next fetch deals with a leader that has no such batch
			p.compared = true
		}
	}
	return nil
}

// contradicts reports whether two batches differ in a way that neither a later election nor compaction explains.
func contradicts(theirs, ours batch.Header) bool {
	if theirs.CRC == ours.CRC || theirs.LeaderEpoch != ours.LeaderEpoch || theirs.BaseOffset > ours.BaseOffset {
		return false
	}
	return theirs.BaseOffset != ours.BaseOffset || theirs.LastDelta != ours.LastDelta ||
		theirs.ProducerID != ours.ProducerID || !isCompacted(theirs) && !isCompacted(ours)
}

// isCompacted reports whether compaction has rewritten a batch. Each replica does that by itself and at its own time,
// so the checksums differ.
func isCompacted(h batch.Header) bool {
	_, hasHorizon := h.DeleteHorizon()
	return hasHorizon || h.Count != h.LastDelta+1
}

func firstOfLastEpoch(l *log.Log) (_ batch.Header, found bool) {
	_, start, _ := l.EpochEnd(logend.LastEpoch(l) - 1)
	slice, err := l.Fetch(log.FetchRequest{
		Offset: max(start, l.StartOffset()), MaxBytes: 1, Limit: log.ToLogEnd, MinOne: true,
	})
	if err != nil {
		return batch.Header{}, false
	}
	data, errRead := slice.Detach()
	header, err := verifiedHeader(data)
	return header, errRead == nil && err == nil
}

// leaderBatch returns the header of the leader's batch at an offset.
func (f *fetcher) leaderBatch(ctx context.Context, p *partition, offset int64, version int16) (batch.Header, error) {
	wanted := kmsg.NewFetchRequestTopicPartition()
	wanted.Partition, wanted.CurrentLeaderEpoch, wanted.FetchOffset, wanted.PartitionMaxBytes = p.Index, p.epoch, offset, 1
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.ReplicaID, req.SessionEpoch = min(version, fetchclient.TopicIDVersion-1), futureID, -1
	req.Topics = []kmsg.FetchRequestTopic{{Topic: p.Topic.Name, Partitions: []kmsg.FetchRequestTopicPartition{wanted}}}
	kresp, err := f.conn.Poll(ctx, context.Background(), req, new([]byte))
	if err != nil {
		return batch.Header{}, connectionError{err}
	}
	resp := kresp.(*kmsg.FetchResponse)
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return batch.Header{}, errNotInResponse
	}
	r := &resp.Topics[0].Partitions[0]
	if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
		return batch.Header{}, err
	}
	return verifiedHeader(r.RecordBatches)
}

// verifiedHeader keeps damage from being taken for another history.
func verifiedHeader(data []byte) (batch.Header, error) {
	header, err := batch.ReadHeader(data)
	if err != nil {
		return header, err
	}
	return header, batch.Verify(data[:min(len(data), header.Size())])
}
