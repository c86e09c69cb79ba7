package delivery

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/records/delivery/deliverystate"
	"gregor/broker/internal/records/delivery/timetable"
	"gregor/internal/keyhash"
)

// The formats of progress. The second is written only while the round has a Hash, which needs all brokers upgraded. One
// that goes back to 0.8 would repeat that round with Java's, and so double some records and lose others; the number
// makes it wait instead.
const (
	progressFormat = 1
	hashedFormat   = 2
)

// progress is what is stored for a partition.
type progress struct {
	Format int `json:"format"`
	// LeaderEpoch is that of the partition. The records that Cursor and Round refer to are of this epoch or older.
	LeaderEpoch int32            `json:"leader_epoch"`
	Cursor      timetable.Cursor `json:"cursor"`
	// Round is set if further records may have been delivered, all of them or some.
	Round *intent `json:"round,omitempty"`
}

// intent has all that is needed to repeat a round, whatever has changed since.
type intent struct {
	Step timetable.Step `json:"step"`
	Time int64          `json:"time"`

	Target     string `json:"target"`
	TargetID   string `json:"target_id"`
	Partitions int    `json:"partitions"` // of the target
	Aligned    bool   `json:"aligned"`    // the source had as many
	// Hash is that of the target's other producers, unless it is Java's.
	Hash keyhash.Hash `json:"hash,omitempty"`

	// Each round has an epoch of its own, and writes one batch with sequence 0 to each partition.
	ProducerID    int64 `json:"producer_id"`
	ProducerEpoch int16 `json:"producer_epoch"`

	// Written has partitions that are known to have committed their batch. Others may have too.
	Written []int32 `json:"written,omitempty"`
	// Earliest is set if a batch may have been written by a clock that was far behind Time.
	Earliest *int64 `json:"earliest,omitempty"`
}

// route returns the partition of the target for a record.
func (in *intent) route(source int32, key []byte) int32 {
	switch {
	case in.Aligned:
		return source
	case len(key) > 0:
		return in.Hash.Partition(key, in.Partitions)
	case key != nil: // the Hash may not have been chosen yet
		return keyhash.Java.Partition(key, in.Partitions)
	}
	return int32((int(source) + int(in.ProducerEpoch)) % in.Partitions)
}

func encodeProgress(leaderEpoch int32, cursor timetable.Cursor, round *intent) ([]byte, error) {
	format := progressFormat
	if round != nil && round.Hash != keyhash.Default {
		format = hashedFormat
	}
	return json.Marshal(progress{format, leaderEpoch, cursor, round})
}

func decodeProgress(value deliverystate.Value) (progress, error) {
	stored := progress{Format: progressFormat}
	if value.Version > 0 {
		if err := json.Unmarshal(value.State, &stored); err != nil {
			return progress{}, fmt.Errorf("the stored progress cannot be read: %w", err)
		}
	}
	if stored.Format != progressFormat && stored.Format != hashedFormat {
		return progress{}, fmt.Errorf("the stored progress has format %d; upgrade this broker", stored.Format)
	}
	return stored, nil
}

// claim loads the progress and saves it again, which ends the session of any earlier leader.
func (s *session) claim(ctx context.Context) (progress, error) {
	p := s.partition
	if p.Topic.ID == [16]byte{} {
		return progress{}, errors.New("the topic has no id; upgrade the cluster's controller and restart this broker")
	}
	value, err := s.engine.config.Store.Load(ctx, deliverystate.KeyOf(p))
	if err != nil {
		return progress{}, err
	}
	s.version = value.Version
	stored, err := decodeProgress(value)
	if err != nil {
		return progress{}, err
	}
	epoch := p.LeaderEpoch()
	if stored.LeaderEpoch > epoch && s.engine.config.Settings().InCluster() {
		return progress{}, kafkaerr.New(kerr.FencedLeaderEpoch,
			"the partition has had a leader with epoch %d, and this broker's is %d", stored.LeaderEpoch, epoch)
	}
	// Any missing record may be the next one due, and a later round would count it as delivered.
	if err := p.Log.CheckComplete(stored.Cursor.Floor, math.MaxInt64); err != nil {
		return progress{}, err
	}
	// An unclean election can have cut the log. Other records then have the offsets that were lost.
	end := p.Log.EndOffset()
	if _, epochEnd, ok := p.Log.EpochEnd(stored.LeaderEpoch); ok && stored.LeaderEpoch < epoch {
		end = min(end, epochEnd)
	}
	if stored.Cursor = stored.Cursor.Below(end); stored.Round != nil {
		stored.Round.Step.End = min(stored.Round.Step.End, end)
	}
	return stored, s.save(ctx, stored.Cursor, stored.Round)
}

// save stores the progress, trying for as long as it takes.
func (s *session) save(ctx context.Context, cursor timetable.Cursor, round *intent) error {
	leadership := s.partition.Leadership()
	if !leadership.IsLeader {
		return kerr.NotLeaderForPartition
	}
	state, err := encodeProgress(leadership.Epoch, cursor, round)
	if err == nil {
		err = flush(s.partition)
	}
	if err != nil {
		return err
	}
	key, value := deliverystate.KeyOf(s.partition), deliverystate.Value{Version: s.version + 1, State: state}
	if err := s.retry(ctx, func() error { return s.engine.config.Store.Save(ctx, key, value) }); err != nil {
		return err // that version may be another leader's, so no later save may build on it
	}
	s.version = value.Version
	return nil
}
