package sharecoord

import (
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/config"
	"gregor/broker/controller"
	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/loglimit"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/meta"
)

// Config is what a Coordinator needs.
type Config struct {
	coordinator.Config
	// Settings are those at the start. The coordinator uses none that can change at run time.
	Settings *config.Server
	// Metadata decides whether a topic that this broker does not know has been deleted.
	Metadata meta.Tree
}

// Coordinator is a broker's share coordinator.
type Coordinator struct {
	*coordinator.Runtime[*shard]
	config Config
	limits sharestate.Config

	warnings loglimit.Limiter
}

// New returns a coordinator that is not started yet.
func New(conf Config) *Coordinator {
	c := &Coordinator{config: conf, limits: sharestate.Config{
		UpdatesPerSnapshot: int(conf.Settings.ShareCoordinator.UpdatesPerSnapshot),
		WriteTimeout:       conf.Settings.ShareCoordinator.WriteTimeout,
	}}
	c.Runtime = coordinator.New(conf.Config, Topic(conf.Settings), c.newShard)
	return c
}

// Topic returns the definition of __share_group_state, which is the same as Kafka's. An update record does not replace
// earlier ones, so the topic cannot be compacted, and nothing in it may expire. The coordinator prunes it.
func Topic(s *config.Server) controller.NewTopic {
	t := controller.NewTopic{
		Name:        replica.ShareStateTopic,
		Partitions:  s.ShareCoordinator.Partitions,
		Replication: s.ShareCoordinator.Replication,
		Config: map[string]*string{
			"cleanup.policy":   new("delete"),
			"compression.type": new("producer"),
			"retention.ms":     new("-1"),
			"retention.bytes":  new("-1"), // Kafka leaves this to log.retention.bytes, which can then delete live state
			"segment.bytes":    new(strconv.Itoa(int(s.ShareCoordinator.SegmentBytes))),
		},
	}
	if s.InCluster() {
		t.Config["min.insync.replicas"] = new(strconv.Itoa(int(s.ShareCoordinator.MinISR)))
	}
	return t
}

// LeaderFor implements coordinator.Locator.
func (c *Coordinator) LeaderFor(key string, live *cluster.Snapshot) (int32, error) {
	parsed, err := sharestate.ParseKey(key)
	if err != nil {
		return replica.NoLeader, kafkaerr.New(kerr.InvalidRequest, "%v", err)
	}
	return c.Runtime.LeaderFor(parsed.String(), live)
}

// knows reports whether this broker knows the partition that a key refers to.
func (c *Coordinator) knows(key sharestate.Key) bool {
	t := c.config.Catalog.ByID(key.TopicID)
	return t != nil && t.Partition(key.Partition) != nil
}
