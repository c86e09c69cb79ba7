package scrub

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/protocol/emptyfetch"
	"gregor/log"
	"gregor/log/batch"
)

const (
	// maxPatchBytes bounds the memory of a repair. More is left to a rebuild.
	maxPatchBytes = 32 << 20
	fetchBytes    = 1 << 20
)

// sources returns the other live replicas, those in the ISR first.
func (s *Scrubber) sources(l *replica.Leadership) (ids []int32) {
	live := s.config.Cluster.Snapshot()
	for _, id := range slices.Concat(l.ISR, l.Replicas) {
		if id != live.Self && live.IsLive(id) && !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// gather returns intact batches for the offsets of d. The first ones come from the first source. The others stand in
// where it is damaged itself. Any error but errNoCopy says that the first source has not been seen to share the damage.
func (s *Scrubber) gather(ctx context.Context, p *replica.Partition, d log.Damage, sources []int32) ([]byte, error) {
	var all []byte
	size := d.End - d.Pos
	for offset := max(d.First, p.Log.StartOffset()); offset < d.Next && int64(len(all)) <= size; {
		var batches []byte
		var next int64
		var err error
		for _, id := range sources {
			if batches, next, err = s.fetch(ctx, p, id, offset, d.Next); err == nil || all == nil {
				break
			}
		}
		switch {
		case errors.Is(err, kerr.TopicAuthorizationFailed) && all == nil:
			return nil, fmt.Errorf("this broker needs READ on the topic: %w", err)
		case err != nil:
			s.logger.Debug("no intact copy of damaged records", "partition", p.ID().String(), "offset", offset,
				"error", err)
			return nil, errNoCopy
		case size > maxPatchBytes:
			return nil, fmt.Errorf("%d bytes are damaged, and a patch has at most %d", size, maxPatchBytes)
		}
		all, offset = append(all, batches...), next
	}
	return all, nil
}

// fetch asks as a consumer, whom every replica sends only committed records, whether it runs gregor or Apache Kafka. It
// returns intact batches from offset on and below end, and the offset after them, which is higher.
func (s *Scrubber) fetch(ctx context.Context, p *replica.Partition, id int32, offset, end int64) ([]byte, int64, error) {
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	l := p.Leadership()
	wanted := kmsg.NewFetchRequestTopicPartition()
	wanted.Partition, wanted.CurrentLeaderEpoch, wanted.FetchOffset = p.Index, l.Epoch, offset
	wanted.PartitionMaxBytes = fetchBytes
	fetch := kmsg.NewPtrFetchRequest()
	fetch.ReplicaID, fetch.MaxBytes = -1, fetchBytes
	fetch.Topics = []kmsg.FetchRequestTopic{
		{Topic: p.Topic.Name, TopicID: p.Topic.ID, Partitions: []kmsg.FetchRequestTopicPartition{wanted}},
	}
	source := sourceBroker{s.config.Peers, id}
	resp, err := fetch.RequestWith(ctx, source)
	if err != nil {
		return nil, 0, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return nil, 0, errors.Join(errNoCopy, kerr.ErrorForCode(resp.ErrorCode))
	}
	got := resp.Topics[0].Partitions[0]
	if err := kerr.ErrorForCode(got.ErrorCode); err != nil {
		return nil, 0, err
	}
	want := expectation{gaps: p.Topic.Config().CleanupPolicy.Compact, epochs: !slices.Contains(l.ISR, id)}
	if len(got.RecordBatches) == 0 && want.gaps {
		gapEnd, err := emptyfetch.GapEnd(ctx, source, fetch, &got)
		if gapEnd < end {
			return nil, 0, errors.Join(errNoCopy, err)
		}
		return nil, end, nil // compaction has removed them all
	}
	batches, next := want.intact(got.RecordBatches, offset, end)
	if next <= offset {
		return nil, 0, errNoCopy
	}
	return batches, next, nil
}

// sourceBroker is the kmsg.Requestor for one broker.
type sourceBroker struct {
	peers cluster.Client
	id    int32
}

func (b sourceBroker) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if fetch, ok := req.(*kmsg.FetchRequest); ok && fetch.Topics[0].TopicID == [16]byte{} {
		req = fetchByName{fetch}
	}
	return b.peers.Request(ctx, b.id, req)
}

// fetchByName is a Fetch for a topic that has no id.
type fetchByName struct{ *kmsg.FetchRequest }

func (fetchByName) MaxVersion() int16 { return 12 }

// expectation is what the batches of a source must be like.
type expectation struct {
	gaps bool // offsets may be missing
	// epochs requires leader epochs, without which nothing shows that a replica outside the ISR has the same history.
	epochs bool
}

// intact returns the intact batches at the start of records that begin below end, and the offset up to which they are
// all that the source has.
func (want expectation) intact(records []byte, offset, end int64) ([]byte, int64) {
	size, next := 0, offset
	certain, certainNext := 0, offset // without a last batch that follows a gap, since its offset may be damaged
	for at, after := 0, offset; ; {
		e, err := batch.ReadEntry(records[at:])
		if err != nil || batch.Verify(records[at:]) != nil || want.epochs && e.LeaderEpoch < 0 {
			return records[:size], next
		}
		gap := e.BaseOffset > after && (e.Magic == 2 || e.Codec == batch.None)
		if e.LastOffset < after || at > 0 && e.BaseOffset < after {
			return records[:certain], certainNext
		}
		if gap && !want.gaps || next >= end {
			return records[:size], next
		}
		certain, certainNext = size, next
		if at, after = at+e.Size, e.LastOffset+1; e.BaseOffset < end {
			size = at
		}
		if next = after; !gap {
			certain, certainNext = size, next
		}
	}
}
