package sharecoord

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/coordinator/sharecoord/sharestate"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/loglimit"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/internal/config/systemtopic"
	"gregor/internal/meta"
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
	c.Runtime = coordinator.New(conf.Config, coordinator.Definition(systemtopic.ShareState, conf.Settings), c.newShard)
	return c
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
