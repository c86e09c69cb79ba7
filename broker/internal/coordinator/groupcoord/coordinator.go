package groupcoord

import (
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/coordinator"
	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/groupconfig"
	"gregor/broker/internal/coordinator/txncoord"
	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/replication/replica"
	"gregor/internal/config"
	"gregor/internal/config/systemtopic"
	"gregor/internal/meta"
)

// Config is what a Coordinator needs.
type Config struct {
	coordinator.Config
	// Settings are those at the start. The coordinator uses none that can change at run time.
	Settings     *config.Server
	GroupConfig  *groupconfig.Source
	Cluster      *cluster.Cache
	Transactions *txncoord.Coordinator

	ShareState ShareState
	// Peers reaches the leaders of partitions, for the lag of share groups.
	Peers cluster.Client
	// Relay creates the internal topics of streams groups with the rights of a member.
	Relay *relay.Registry
	// Metadata decides which topic has a name where the catalog may be behind.
	Metadata meta.Tree
	// OutOfTouch reports whether another of the given brokers may have taken over unnoticed.
	OutOfTouch func(isr []int32) bool
}

// Coordinator is a broker's group coordinator.
type Coordinator struct {
	*coordinator.Runtime[*shard]
	// BeforeShareCall may be set before the coordinator is given partitions.
	BeforeShareCall ShareCallHook

	config Config
	limits group.Config
	topics *topicCache
	resets resetFilter

	keepsNamed   bool         // offsets become dormant instead of expiring
	dormantLimit atomic.Int64 // maxDormantBytes, except in tests

	presence  *presenceTracker // nil without gregor.dev.mode
	resolvers chan struct{}    // has an element for each running match of regular expressions
}

// New returns a coordinator that is not started yet.
func New(conf Config) *Coordinator {
	c := &Coordinator{
		config:    conf,
		limits:    groupConfig(conf.Settings),
		topics:    newTopicCache(conf.Catalog, conf.Cluster),
		resolvers: make(chan struct{}, maxResolvers),
	}
	_, hasRetention := conf.Settings.Static().Values["offsets.retention.minutes"]
	c.keepsNamed = !hasRetention
	c.dormantLimit.Store(maxDormantBytes)
	c.Runtime = coordinator.New(conf.Config, coordinator.Definition(systemtopic.Offsets, conf.Settings), c.newShard)
	if config.DevMode.Of(conf.Settings) {
		c.presence = newPresenceTracker(c.After)
	}
	return c
}

func groupConfig(s *config.Server) group.Config {
	return group.Config{
		MinSession:   s.GroupMinSession,
		MaxSession:   s.GroupMaxSession,
		InitialDelay: s.GroupInitialDelay,
		MaxSize:      int(s.GroupMaxSize),
		Retention:    s.OffsetsRetention,
	}
}

// Start begins to load the stored groups.
func (c *Coordinator) Start() {
	c.Runtime.Start()
	c.Go(c.runExpiry)
}

// Routes returns the requests that the coordinator serves.
func (c *Coordinator) Routes() []api.Route {
	return []api.Route{
		{Key: kmsg.JoinGroup, MaxVersion: 9, Handle: c.handleJoinGroup},
		{Key: kmsg.SyncGroup, MaxVersion: 5, Handle: c.handleSyncGroup},
		{Key: kmsg.Heartbeat, MaxVersion: 4, Handle: c.handleHeartbeat},
		{Key: kmsg.LeaveGroup, MaxVersion: 5, Handle: c.handleLeaveGroup},
		{Key: kmsg.ConsumerGroupHeartbeat, MaxVersion: 1, Handle: c.handleConsumerHeartbeat},
		{Key: kmsg.ConsumerGroupDescribe, MaxVersion: 1, Handle: api.Respond(c.handleConsumerDescribe)},
		{Key: kmsg.ShareGroupHeartbeat, MinVersion: 1, MaxVersion: 1, Handle: c.handleShareHeartbeat},
		{Key: kmsg.ShareGroupDescribe, MinVersion: 1, MaxVersion: 1, Handle: api.Respond(c.handleShareDescribe)},
		{Key: kmsg.DescribeShareGroupOffsets, MaxVersion: 1, Handle: api.Respond(c.handleDescribeShareOffsets)},
		{Key: kmsg.AlterShareGroupOffsets, MaxVersion: 0, Handle: c.handleAlterShareOffsets},
		{Key: kmsg.DeleteShareGroupOffsets, MaxVersion: 0, Handle: c.handleDeleteShareOffsets},
		{Key: kmsg.StreamsGroupHeartbeat, MaxVersion: 1, Handle: c.handleStreamsHeartbeat},
		{Key: kmsg.StreamsGroupDescribe, MaxVersion: 1, Handle: api.Respond(c.handleStreamsDescribe)},
		{Key: kmsg.OffsetCommit, MaxVersion: 10, Handle: c.handleOffsetCommit},
		{Key: kmsg.TxnOffsetCommit, MaxVersion: 6, Handle: c.handleTxnOffsetCommit},
		{Key: kmsg.OffsetFetch, MaxVersion: 10, Handle: api.Respond(c.handleOffsetFetch)},
		{Key: kmsg.OffsetDelete, MaxVersion: 0, Handle: c.handleOffsetDelete},
		{Key: kmsg.DescribeGroups, MaxVersion: 6, Handle: api.Respond(c.handleDescribe)},
		{Key: kmsg.ListGroups, MaxVersion: 5, Handle: api.Respond(c.handleList)},
		{Key: kmsg.DeleteGroups, MaxVersion: 3, Handle: c.handleDelete},
	}
}

// Observer returns the runtime's observer, extended to follow the topics that groups use.
func (c *Coordinator) Observer() replica.Observer {
	o := c.Runtime.Observer()
	o.PartitionsChanged = c.topics.invalidate
	o.ConfigChanged = c.topics.configChanged
	dropShards := o.TopicRemoved
	o.TopicRemoved = func(t *replica.Topic, deleted bool) {
		dropShards(t, deleted)
		c.topics.invalidate(t)
		if deleted {
			c.removeTopic(t)
		}
	}
	return o
}
