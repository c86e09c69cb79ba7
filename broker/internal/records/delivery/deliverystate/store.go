package deliverystate

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/internal/config/systemtopic"
	"gregor/internal/meta"
)

// Key names a partition that delivers.
type Key struct {
	Topic     string `json:"topic"`
	TopicID   string `json:"topic_id"`
	Partition int32  `json:"partition"`
}

// KeyOf returns the key of a partition.
func KeyOf(p *replica.Partition) Key {
	return Key{p.Topic.Name, controller.FormatID(p.Topic.ID), p.Index}
}

// Value is what is stored for a key. Version is 0 if nothing is.
type Value struct {
	Version int64           `json:"version"`
	State   json.RawMessage `json:"state,omitempty"`
}

// ErrConflict means that someone else has saved a value since the caller's last Load or Save.
var ErrConflict = errors.New("another broker has taken over the delivery of the partition")

// Config is what a Store needs.
type Config struct {
	coordinator.Config
	Settings *config.Server
	// Metadata decides whether a topic that this broker does not know has been deleted.
	Metadata meta.Tree
	// Self asks other brokers with the rights of this one.
	Self func() relay.Caller
}

// Store loads and saves values. It is safe for concurrent use.
type Store struct {
	config  Config
	runtime *coordinator.Runtime[*shard]

	mu               sync.Mutex
	started, stopped bool
}

// New returns a Store. It costs nothing until its topic exists.
func New(c Config) *Store {
	s := &Store{config: c}
	s.runtime = coordinator.New(c.Config, coordinator.Definition(systemtopic.Delivery, c.Settings), s.newShard)
	return s
}

// Observer returns the observer that follows the internal topic, and removes the values of deleted topics.
func (s *Store) Observer() replica.Observer {
	shards := s.runtime.Observer()
	return replica.Observer{
		LeadershipChanged: shards.LeadershipChanged,
		TopicAdded: func(t *replica.Topic, complete bool) {
			if t.Name == replica.DeliveryTopic {
				s.start()
			}
			shards.TopicAdded(t, complete)
		},
		TopicRemoved: func(t *replica.Topic, deleted bool) {
			shards.TopicRemoved(t, deleted)
			if p, err := s.runtime.Find(""); err == nil && deleted {
				p.removeTopic(controller.FormatID(t.ID))
			}
		},
	}
}

func (s *Store) start() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.started && !s.stopped {
		s.started = true
		s.runtime.Start()
	}
}

// Stop ends the goroutines and waits for them.
func (s *Store) Stop() {
	s.mu.Lock()
	s.stopped = true
	s.mu.Unlock()
	s.runtime.Stop()
}

// request loads a value, or saves one if Save is set.
type request struct {
	Key  Key    `json:"key"`
	Save *Value `json:"save,omitempty"`
}

type response struct {
	Value    Value `json:"value"`
	Conflict bool  `json:"conflict,omitempty"`
}

const question = relay.Question[request, response]("delivery.state")

// Register lets other brokers use the values that this one stores.
func (s *Store) Register(r *relay.Registry) {
	coordinator.Answer(r, question, s.serve)
	coordinator.Answer(r, listQuestion, s.serveList)
}

// Load returns the value of a key.
func (s *Store) Load(ctx context.Context, key Key) (Value, error) {
	resp, err := s.send(ctx, request{Key: key})
	return resp.Value, err
}

// Save stores a value whose version is one above the stored one, and otherwise fails with ErrConflict. After any other
// error the value may still be stored.
func (s *Store) Save(ctx context.Context, key Key, v Value) error {
	resp, err := s.send(ctx, request{Key: key, Save: &v})
	if err == nil && resp.Conflict {
		return ErrConflict
	}
	return err
}

func (s *Store) send(ctx context.Context, req request) (resp response, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("the progress in %s cannot be reached: %w", replica.DeliveryTopic, err)
		}
	}()
	if err := s.runtime.EnsureTopic(ctx); err != nil {
		return resp, err
	}
	self := s.config.Self()
	leader, err := s.runtime.LeaderFor("", self.Cluster()) // the empty key is in partition 0 even if the topic grows
	if err != nil {
		return resp, err
	}
	return coordinator.Ask(ctx, self, leader, question, s.serve, req)
}

func (s *Store) serve(ctx context.Context, req request) (response, error) {
	p, code := s.runtime.FindForWrite("")
	if code != nil {
		return response{}, code
	}
	resp, end, err := p.apply(req)
	if err != nil {
		return response{}, err
	}
	if !p.AwaitCommitted(end, func() bool { return ctx.Err() != nil }) {
		return response{}, kerr.CoordinatorNotAvailable
	}
	// A backup must not have the records of a round without the progress that names it.
	return resp, s.config.Barrier.Wait(ctx)
}
