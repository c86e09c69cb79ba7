package control

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"sync"

	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/registry/model"
	"gregor/broker/internal/storage/committed"
	"gregor/internal/config/systemtopic"
	"gregor/log/batch"
)

// The registry may be off here, so the leader of the schemas' topic reads what a stop has to know from the records.

// schemaSummaryQuestion is answered with nil by all brokers but that leader.
const schemaSummaryQuestion = relay.Question[struct{}, *schemaSummary]("mirror.schema_summary")

type schemaSummary struct {
	Highest  map[string]int32 `json:"highest"` // by context
	ReadOnly bool             `json:"read_only,omitempty"`
}

// schemaScan goes on where the last question has ended. It keeps no schemas.
type schemaScan struct {
	mu      sync.Mutex
	topicID [16]byte
	next    int64
	highest map[string]int32
	modes   *model.State
}

func (m *Manager) summarizeSchemas(ctx context.Context, _ struct{}) (*schemaSummary, error) {
	t := m.Catalog.ByName(systemtopic.Schemas)
	if t == nil || t.Partition(0).CheckLeader() != nil {
		return nil, nil
	}
	s, l := &m.schemas, t.Partition(0).Log
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.modes == nil || s.topicID != t.ID || s.next > l.EndOffset() {
		s.topicID = t.ID
		s.next = 0
		s.highest = map[string]int32{}
		s.modes = model.NewState()
	}
	if err := s.read(ctx, l); err != nil {
		return nil, err
	}
	return &schemaSummary{maps.Clone(s.highest), s.modes.Rules("").Mode == model.ReadOnly}, nil
}

func (s *schemaScan) read(ctx context.Context, l committed.Log) error {
	var reader committed.Reader
	defer reader.Release()
	reader.Forward(l, committed.Span{From: max(s.next, l.StartOffset()), To: l.HighWatermark()}, committed.ReadCommitted)
	for ctx.Err() == nil && reader.NextBatch() {
		ids := model.NewState()
		var r batch.Record
		for reader.NextRecord(&r) {
			record := model.Record{Key: r.Key, Value: r.Value}
			_ = ids.Apply(r.Offset, 0, record) // the id of a record that is skipped counts too
			if bytes.Contains(r.Key, []byte(`"MODE"`)) {
				_ = s.modes.Apply(r.Offset, 0, record) // a registry would skip it too
			}
			s.next = r.Offset + 1
		}
		for schemaContext, id := range ids.Highest() {
			s.highest[schemaContext] = max(s.highest[schemaContext], id)
		}
	}
	return errors.Join(ctx.Err(), reader.Err())
}

// retireCopiedIDs stores the highest ids of the copied records in the metadata.
func (w *worker) retireCopiedIDs(ctx context.Context) (schemaSummary, error) {
	replies, err := askAll(ctx, w.Self(), schemaSummaryQuestion, struct{}{}, w.manager.summarizeSchemas)
	for _, reply := range replies {
		if reply.Value != nil {
			return *reply.Value, w.raiseSchemaIDs(ctx, reply.Value.Highest)
		}
	}
	if err == nil {
		err = errors.New("the leader of " + systemtopic.Schemas + " here has not answered")
	}
	return schemaSummary{}, err
}
