package metastore

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/tiered/segments"
	"gregor/internal/config"
	"gregor/internal/config/systemtopic"
	"gregor/internal/meta"
	"gregor/internal/problem/advice"
)

// Config is what a Store needs.
type Config struct {
	coordinator.Config
	Settings *config.Server
	// Metadata says which topics exist, and which were deleted.
	Metadata meta.Tree
	// Self asks other brokers with the rights of this one.
	Self func() relay.Caller
}

// Store is both the coordinator on this broker and the client of all coordinators. It is safe for concurrent use.
type Store struct {
	config  Config
	runtime *coordinator.Runtime[*shard]
}

// Start returns a running Store. The topic is created when a Journal is first used.
func Start(c Config) *Store {
	s := &Store{config: c}
	s.runtime = coordinator.New(c.Config, coordinator.Definition(systemtopic.RemoteMetadata, c.Settings), s.newShard)
	s.runtime.Start()
	return s
}

// Observer returns the observer that follows the leaders of the internal topic.
func (s *Store) Observer() replica.Observer { return s.runtime.Observer() }

// Stop ends the goroutines and waits for them.
func (s *Store) Stop() { s.runtime.Stop() }

// Register lets other brokers use this coordinator.
func (s *Store) Register(r *relay.Registry) {
	coordinator.Answer(r, readQuestion, s.serveRead)
	coordinator.Answer(r, appendQuestion, s.serveAppend)
	coordinator.Answer(r, deleteQuestion, s.serveDelete)
}

// indexOf returns the partition of the internal topic that has the records of p, or -1 if that is not known yet.
func (s *Store) indexOf(p segments.Partition) int32 {
	if count := s.runtime.PartitionCount(); count > 0 {
		return p.MetadataPartition(count)
	}
	return -1
}

// CheckReplicas returns an error if the records of p are less safe than p with its number of replicas. That happens when
// a single broker grows into a cluster.
func (s *Store) CheckReplicas(p segments.Partition, replicas int) error {
	t := s.config.Catalog.ByName(replica.RemoteMetadataTopic)
	if t == nil {
		return nil
	}
	stored := t.Partition(s.indexOf(p))
	if want := min(replicas, 3); stored != nil && len(stored.Leadership().Replicas) < want {
		return advice.Errorf("%s has fewer replicas than the topic, whose remote records cannot be read without it; "+
			"run: %s", t.Name, advice.Command("topic replicas", want, t.Name))
	}
	return nil
}

// shardAt returns a partition of the internal topic if this broker leads it and has loaded it.
func (s *Store) shardAt(index int32) (*shard, error) {
	p, err := replica.Leader(s.config.Catalog.ByName(replica.RemoteMetadataTopic), index, -1)
	if err != nil {
		return nil, err
	}
	shard := s.runtime.ShardOf(p)
	if shard == nil {
		return nil, kerr.NotCoordinator
	}
	if code := shard.Err(); code != nil {
		return nil, kafkaerr.New(code, "partition %d is not loaded on broker %d", index, p.Leadership().Leader)
	}
	return shard, nil
}

func unavailable(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", replica.RemoteMetadataTopic, err)
}
