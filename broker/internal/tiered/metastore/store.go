package metastore

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/config"
	"gregor/broker/controller"
	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/core/tierconfig"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/tiered/segments"
	"gregor/broker/meta"
)

// requestTimeout is short because a repeated request does no harm, and there may be another coordinator by then.
const requestTimeout = 4 * time.Second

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

// Topic returns the definition of the internal topic.
func Topic(s *config.Server) controller.NewTopic {
	return controller.NewTopic{
		Name:        replica.RemoteMetadataTopic,
		Partitions:  tierconfig.Of(s).MetadataPartitions,
		Replication: s.OffsetsTopicReplication,
		Config: map[string]*string{
			"cleanup.policy":                 new("delete"),
			"compression.type":               new("producer"),
			"flush.messages":                 new("1"),
			"max.message.bytes":              new("8388608"),
			"min.insync.replicas":            new("2"),
			"retention.bytes":                new("-1"),
			"retention.ms":                   new("-1"),
			"segment.bytes":                  new("16777216"),
			"unclean.leader.election.enable": new("false"),
		},
	}
}

// Start returns a running Store. The topic is created when a Journal is first used.
func Start(c Config) *Store {
	s := &Store{config: c}
	s.runtime = coordinator.New(c.Config, Topic(c.Settings), s.newShard)
	s.runtime.Start()
	return s
}

// Observer returns the observer that follows the leaders of the internal topic.
func (s *Store) Observer() replica.Observer { return s.runtime.Observer() }

// Stop ends the goroutines and waits for them.
func (s *Store) Stop() { s.runtime.Stop() }

// Register lets other brokers use this coordinator.
func (s *Store) Register(r *relay.Registry) {
	answerBrokers(r, readQuestion, s.serveRead)
	answerBrokers(r, appendQuestion, s.serveAppend)
	answerBrokers(r, deleteQuestion, s.serveDelete)
}

func answerBrokers[In, Out any](r *relay.Registry, q relay.Question[In, Out], f func(context.Context, In) (Out, error)) {
	relay.AnswerBrokers(r, q, func(ctx context.Context, in In) (Out, error) {
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		return f(ctx, in)
	})
}

// ask puts a question to a broker. If that is this one, local answers it.
func ask[In, Out any](
	ctx context.Context, s *Store, broker int32, q relay.Question[In, Out], local func(context.Context, In) (Out, error), in In,
) (Out, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if self := s.config.Self(); broker != self.Cluster().Self {
		return relay.Ask(ctx, self, broker, q, in)
	}
	return local(ctx, in)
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
		return fmt.Errorf("%s has fewer replicas than the topic, whose remote records cannot be read without it; "+
			"run: gregor replicas %d %[1]s", t.Name, want)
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
