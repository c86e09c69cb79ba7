package deliverystate

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"sync"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/log/batch"
)

// shard is the internal topic's partition while this broker leads it. Keys and values of its records are JSON.
type shard struct {
	*coordinator.Log
	store *Store

	mu     sync.Mutex
	values map[Key]stored
}

// stored is a value that is in the log, and committed once the high watermark has reached end.
type stored struct {
	Value
	end int64
}

func (s *Store) newShard(l *coordinator.Log) *shard {
	return &shard{Log: l, store: s, values: make(map[Key]stored)}
}

// Load implements coordinator.Loadable.
func (p *shard) Load(_ context.Context, stop func() bool) (int, error) {
	values := make(map[Key]stored)
	_, err := p.Replay(stop, func(_ *batch.Header, r *batch.Record) error {
		var key Key
		if err := json.Unmarshal(r.Key, &key); err != nil {
			return fmt.Errorf("reading a key: %w", err)
		}
		if r.Value == nil {
			delete(values, key)
			return nil
		}
		var v Value
		if err := json.Unmarshal(r.Value, &v); err != nil {
			return fmt.Errorf("reading a value: %w", err)
		}
		values[key] = stored{Value: v}
		return nil
	})
	if err != nil || stop() {
		return 0, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.values = values
	p.store.runtime.Go(func(ctx context.Context) { p.RetryCleanup(ctx, p.removeDeletedTopics) })
	return len(values), nil
}

// Unload implements coordinator.Loadable. The values go with the shard.
func (*shard) Unload() {}

// apply carries out a request. The response holds once the log is committed up to end.
func (p *shard) apply(req request) (resp response, end int64, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	old, exists := p.values[req.Key]
	switch v := req.Save; {
	case v == nil:
		return response{Value: old.Value}, old.end, nil
	case exists && v.Version == old.Version && bytes.Equal(v.State, old.State):
		return response{}, old.end, nil
	case exists && v.Version != old.Version+1:
		return response{Conflict: true}, old.end, nil
	case !exists && !p.store.knows(req.Key): // a late write must not bring back the value of a deleted topic
		return response{}, 0, kafkaerr.UnknownTopic()
	}
	// Without a stored value any version will do, so that delivery goes on if the internal topic has been deleted.
	value, err := json.Marshal(req.Save)
	if err == nil {
		end, err = p.write(req.Key, value)
	}
	if err == nil {
		p.values[req.Key] = stored{*req.Save, end}
	}
	return response{}, end, err
}

// write appends a record and returns the offset after it. The caller holds mu.
func (p *shard) write(key Key, value []byte) (end int64, err error) {
	encoded, err := json.Marshal(key)
	if err != nil {
		return 0, err
	}
	a, _, err := coordinator.Append(p.Log, batch.Options{}, []coordinator.Record{{Key: encoded, Value: value}})
	return a.LastOffset + 1, err
}
