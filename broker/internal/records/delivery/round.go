package delivery

import (
	"context"
	"fmt"
	"math"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/records/delivery/timetable"
	"gregor/broker/internal/records/produce"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/protocol/topickey"
	"gregor/log/batch"
)

// roundBytes limits a round of several records.
const roundBytes = 2 << 20

// round is a timetable.Round that has been divided among the partitions of its target.
type round struct {
	*intent
	cursor timetable.Cursor
	shares map[int32][]timetable.Entry
	// fresh says that this session has planned the round, so no earlier one can have written any of it.
	fresh bool

	records               int
	firstOffset, firstDue int64
}

func newRound(taken *timetable.Round, in *intent, source int32) *round {
	r := &round{
		intent: in, cursor: taken.Cursor, shares: make(map[int32][]timetable.Entry),
		records: len(taken.Entries), firstOffset: math.MaxInt64, firstDue: math.MaxInt64,
	}
	for _, e := range taken.Entries {
		n := in.route(source, keyOf(e.Payload))
		r.shares[n] = append(r.shares[n], e)
		r.firstOffset, r.firstDue = min(r.firstOffset, e.Offset), min(r.firstDue, e.Due)
	}
	return r
}

// plan takes the next round from the table, which must be ready. A round ends before a record that is known not to be
// accepted: once it is stored, a round has to be completed even if the topic gets another target.
func (s *session) plan(ctx context.Context, now int64) (*round, error) {
	target := s.engine.config.Catalog.ByName(s.settings.To)
	if target == nil {
		return nil, kafkaerr.New(kerr.InvalidConfig,
			"the topic %q does not exist; create it, or change gregor.deliver.to", s.settings.To)
	}
	partitions, sources := len(target.Announced()), len(s.partition.Topic.Announced())
	if partitions == 0 || sources == 0 {
		return nil, kafkaerr.New(kerr.LeaderNotAvailable, "the number of partitions is not known yet")
	}
	if err := checkTarget(target); err != nil {
		return nil, err
	}
	in := &intent{
		Time: now, Target: target.Name, TargetID: controller.FormatID(target.ID),
		Partitions: partitions, Aligned: partitions == sources,
	}
	if s.last == nil {
		s.last = &intent{ProducerEpoch: math.MaxInt16}
	}
	if s.last.ProducerEpoch >= math.MaxInt16-1 { // as in Kafka, the last epoch is not used
		id, err := s.engine.producerIDs.Next(ctx, s.engine.config.AllocateProducerIDs)
		if err != nil {
			return nil, fmt.Errorf("getting a producer id: %w", err)
		}
		s.last = &intent{ProducerID: id, ProducerEpoch: -1}
	}
	in.ProducerID, in.ProducerEpoch = s.last.ProducerID, s.last.ProducerEpoch+1

	a := admission{intent: in, source: s.partition.Index, log: s.openSource(), target: target, sizes: make(map[int32]int)}
	defer s.closeSource(a.log)
	a.chooseHash = sync.OnceValue(func() error { return s.chooseHash(ctx, in) })
	taken := s.table.Take(now, a.admit)
	if taken == nil {
		return nil, a.refusal
	}
	in.Step, s.last, taken.Entries = taken.Step, in, a.admitted
	r := newRound(taken, in, s.partition.Index)
	r.fresh = true
	return r, nil
}

// checkTarget returns why a topic cannot take any record.
func checkTarget(t *replica.Topic) error {
	switch {
	case t.Internal:
		return kafkaerr.New(kerr.InvalidConfig, "the topic %q is internal; change gregor.deliver.to", t.Name)
	case t.Config().Restoring:
		return kafkaerr.New(kerr.InvalidConfig,
			"the topic %q is being restored; let gregor data archive restore finish, or remove gregor.restoring",
			t.Name)
	case t.Config().Magic < 2:
		return kafkaerr.New(kerr.InvalidConfig,
			"the topic %q has a message format without headers; remove its message.format.version", t.Name)
	}
	return t.CheckNotMirror(kerr.InvalidConfig)
}

// admission decides where a round ends. Each partition's records must fit into one batch.
type admission struct {
	intent   *intent
	source   int32
	log      *source
	target   *replica.Topic
	admitted []timetable.Entry // with their whole payloads
	sizes    map[int32]int     // by partition
	total    int
	refusal  error // why the first record was not admitted
	// chooseHash sets the intent's Hash. It is called only for a key, because it may read the target.
	chooseHash func() error
}

func (a *admission) admit(e timetable.Entry) bool {
	if e.Payload, a.refusal = a.log.whole(e); a.refusal != nil {
		return false
	}
	conf, key := a.target.Config(), keyOf(e.Payload)
	if len(key) > 0 {
		if a.refusal = a.chooseHash(); a.refusal != nil {
			return false
		}
	}
	n, size := a.intent.route(a.source, key), len(e.Payload)+recordOverhead
	fits := batch.HeaderSize+a.sizes[n]+size <= produce.RoomInBatch(conf) && a.total+size <= roundBytes
	if !fits && a.total > 0 {
		return false
	}
	a.refusal = a.target.Partition(n).CheckOpen(conf.Writable, topickey.WriteEnabled)
	if key == nil && conf.CleanupPolicy.Compact {
		a.refusal = kafkaerr.New(kerr.InvalidRecord, "the record at offset %d has no key, and the topic %q is compacted; "+
			"change its cleanup.policy, or gregor.deliver.to", e.Offset, a.target.Name)
	}
	if a.refusal == nil && !fits {
		_, a.refusal = buildBatch(a.intent, []timetable.Entry{e}, a.target, a.intent.Time)
	}
	if a.refusal != nil {
		return false
	}
	a.sizes[n] += size
	a.total += size
	a.admitted = append(a.admitted, e)
	return true
}

// buildBatch returns the batch of a round for one partition.
func buildBatch(in *intent, entries []timetable.Entry, target *replica.Topic, now int64) ([]byte, error) {
	var e encoder
	var built []byte
	limit := int(min(target.Config().MaxMessageBytes, target.Config().SegmentBytes))
	// A record may have fitted into its own topic only because it was compressed. Every consumer reads gzip.
	for _, codec := range []batch.Codec{batch.None, batch.Gzip} {
		e.Reset(batch.Options{Codec: codec, Producer: &batch.Producer{ID: in.ProducerID, Epoch: in.ProducerEpoch}})
		for _, entry := range entries {
			e.add(entry.Payload, now)
		}
		var err error
		if built, err = e.Finish(built[:0]); err != nil || len(built) <= limit {
			return built, err
		}
	}
	return nil, kafkaerr.New(kerr.MessageTooLarge, "the record at offset %d needs a batch of %d bytes; raise "+
		"max.message.bytes or segment.bytes of the topic %q from %d", entries[0].Offset, len(built), target.Name, limit)
}
