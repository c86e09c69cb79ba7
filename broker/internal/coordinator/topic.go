package coordinator

import (
	"context"
	"errors"
	"math"
	"unicode/utf16"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/internal/config/systemtopic"
)

// Definition returns how a topic of package systemtopic is created.
func Definition(name string, s *config.Server) controller.NewTopic {
	t := systemtopic.Named(name)
	layout, keys := t.Layout(s), map[string]*string{}
	for key, value := range t.KeysFor(s) {
		keys[key] = &value
	}
	return controller.NewTopic{Name: name, Partitions: layout.Partitions, Replication: layout.Replication, Config: keys}
}

// creation is one attempt to create the topic.
type creation struct {
	done chan struct{} // closed when err is set
	err  error
}

// Topic returns the name of the internal topic.
func (r *Runtime[S]) Topic() string { return r.topic.Name }

// EnsureTopic creates the topic if it is missing. That can take as long as a remote controller needs to respond, so
// concurrent callers share one attempt.
func (r *Runtime[S]) EnsureTopic(ctx context.Context) error {
	for !r.known() {
		m, mine := r.joinCreation()
		if mine {
			m.err = r.create(ctx)
			r.creationMu.Lock()
			r.creation = nil
			r.creationMu.Unlock()
			close(m.done)
			return m.err
		}
		select {
		case <-m.done:
		case <-ctx.Done():
			return ctx.Err()
		}
		if m.err != nil && !errors.Is(m.err, context.Canceled) { // if its caller has left, try again
			return m.err
		}
	}
	return nil
}

// joinCreation returns the attempt in progress, or a new one that the caller must carry out.
func (r *Runtime[S]) joinCreation() (m *creation, mine bool) {
	r.creationMu.Lock()
	defer r.creationMu.Unlock()
	if r.creation == nil {
		r.creation, mine = &creation{done: make(chan struct{})}, true
	}
	return r.creation, mine
}

func (r *Runtime[S]) create(ctx context.Context) error {
	if r.known() {
		return nil
	}
	t := r.config.Catalog.ByName(r.topic.Name)
	if t == nil {
		if err := r.config.CreateTopic(ctx, r.topic); err != nil {
			return err
		}
		if t = r.config.Catalog.ByName(r.topic.Name); t == nil {
			return kerr.CoordinatorNotAvailable // created elsewhere and not known yet, or deleted again
		}
	}
	count, err := r.config.PartitionCount(ctx, r.topic.Name)
	if err != nil {
		return err
	}
	if count == 0 || !r.adopt(t, count) {
		return kerr.CoordinatorNotAvailable // deleted meanwhile
	}
	return nil
}

// known reports whether the topic exists and its partition count is known.
func (r *Runtime[S]) known() bool { return r.PartitionCount() > 0 }

// PartitionCount returns the number of partitions that keys hash to, or 0 if that is not known yet.
func (r *Runtime[S]) PartitionCount() int {
	if a := r.current.Load(); a != nil {
		return a.count
	}
	return 0
}

// PartitionFor returns the partition of a key, whoever leads it.
func (r *Runtime[S]) PartitionFor(key string) (int32, *kerr.Error) {
	a := r.current.Load()
	if a == nil || a.count == 0 {
		return 0, kerr.CoordinatorNotAvailable
	}
	return int32(PartitionForKey(key, a.count)), nil
}

// LeaderFor returns the broker that coordinates a key.
func (r *Runtime[S]) LeaderFor(key string, live *cluster.Snapshot) (int32, error) {
	n, err := r.PartitionFor(key)
	if err != nil {
		return replica.NoLeader, err
	}
	return r.LeaderOf(n, live)
}

// LeaderOf returns the broker that leads a partition of the topic.
func (r *Runtime[S]) LeaderOf(n int32, live *cluster.Snapshot) (int32, error) {
	a := r.current.Load()
	if a == nil {
		return replica.NoLeader, kerr.CoordinatorNotAvailable
	}
	p := a.topic.Partition(n)
	if p == nil {
		return replica.NoLeader, kerr.CoordinatorNotAvailable
	}
	if m := p.Metadata(live); m.Err == nil {
		return m.Leader, nil
	}
	return replica.NoLeader, kafkaerr.New(kerr.CoordinatorNotAvailable, "%s-%d has no leader", r.topic.Name, n)
}

// PartitionForKey hashes a key as Kafka does: the absolute value of Java's String.hashCode, modulo partitions.
func PartitionForKey(key string, partitions int) int {
	hash := int32(0)
	for _, r := range key {
		if r > 0xffff { // two characters in Java
			high, low := utf16.EncodeRune(r)
			hash, r = 31*hash+high, low
		}
		hash = 31*hash + r
	}
	if hash == math.MinInt32 {
		hash = 0
	}
	return int(max(hash, -hash)) % partitions
}
