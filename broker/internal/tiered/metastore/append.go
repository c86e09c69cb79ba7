package metastore

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/metanode"
	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/tiered/segments"
)

// appendQuestion is answered with the next version.
const appendQuestion = relay.Question[appendRequest, int64]("remote.segments.append")

type appendRequest struct {
	Epoch   int32    `json:"leader_epoch"`
	Version int64    `json:"version"`
	Records [][]byte `json:"records"` // of one partition
}

// Append adds records as segments.Set.Admit allows, and returns the next version. After an error they may still be added.
func (j *Journal) Append(ctx context.Context, epoch int32, version int64, records []segments.Record) (int64, error) {
	s, req := j.store, appendRequest{Epoch: epoch, Version: version}
	live := s.config.Self().Cluster()
	for _, r := range records {
		req.Records = append(req.Records, s.stamp(r, live.Self).Encode())
	}
	broker, err := s.runtime.LeaderOf(s.indexOf(j.partition), live)
	if err == nil {
		version, err = coordinator.Ask(ctx, s.config.Self(), broker, appendQuestion, s.serveAppend, req)
	}
	return version, unavailable(err)
}

func (s *Store) stamp(r segments.Record, broker int32) segments.Record {
	if r.Broker = broker; r.Kind != segments.KindSegment {
		r.Time = s.config.Now().UnixMilli()
	}
	return r
}

func (s *Store) serveAppend(ctx context.Context, req appendRequest) (int64, error) {
	records, err := req.decode()
	if err != nil {
		return 0, err
	}
	p := records[0].Partition
	shard, err := s.shardAt(s.indexOf(p))
	if err == nil && req.Epoch != segments.RemoverEpoch {
		err = s.checkLeader(ctx, p, req)
	}
	if err == nil {
		err = shard.Partition.CheckMinISR()
	}
	if err != nil {
		return 0, err
	}
	version, err := shard.change(req.Epoch, req.Version, records)
	if err != nil {
		return 0, err
	}
	return version, shard.await(ctx, version)
}

func (req appendRequest) decode() (records []segments.Record, err error) {
	for _, value := range req.Records {
		r, err := segments.Decode(value)
		if err != nil || len(records) > 0 && r.Partition != records[0].Partition ||
			r.Kind == segments.KindPartition && req.Epoch != segments.RemoverEpoch ||
			r.Leader != nil && r.Leader.Epoch != req.Epoch {
			break
		}
		records = append(records, r)
	}
	if len(records) == 0 || len(records) < len(req.Records) {
		return nil, kafkaerr.New(kerr.InvalidRequest, "record %d is missing, damaged or not the sender's", len(records))
	}
	return records, nil
}

// checkLeader fences a deposed leader even before its successor has written anything.
func (s *Store) checkLeader(ctx context.Context, p segments.Partition, req appendRequest) error {
	t := s.config.Catalog.ByName(p.Topic)
	if t == nil || t.ID != p.TopicID || t.Partition(p.Index) == nil {
		return kafkaerr.UnknownTopic()
	}
	if req.Epoch < t.Partition(p.Index).LeaderEpoch() {
		return kerr.FencedLeaderEpoch
	}
	if req.Version > 0 {
		return nil
	}
	// The catalog may be behind. Nothing would remove a partition whose first record came after its topic's deletion.
	if err := metatree.Sync(ctx, s.config.Metadata); err != nil {
		return err
	}
	inUse, err := metanode.Tombstone{Topic: p.Topic, ID: p.TopicID}.Revoked(ctx, s.config.Metadata)
	if err == nil && !inUse {
		return kafkaerr.UnknownTopic()
	}
	return err
}
