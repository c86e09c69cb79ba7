package config

import (
	"math"
	"strconv"
	"strings"
	"time"
)

// Replication is how a broker copies partitions, and how it moves leaders while it is the controller.
type Replication struct {
	// LagTimeMax is how long a follower may stay behind its leader before it leaves the ISR.
	LagTimeMax time.Duration

	// FetchWaitMax is how long a leader holds a follower's fetch that finds fewer than FetchMinBytes.
	FetchWaitMax time.Duration
	// FetchBackoff is how long a follower waits after an error.
	FetchBackoff time.Duration
	// SocketTimeout is how long a follower waits for a response. It is longer than FetchWaitMax.
	SocketTimeout time.Duration
	FetchMinBytes int32
	// FetchMaxBytes limits one partition in a response, and FetchResponseMaxBytes all of them.
	FetchMaxBytes, FetchResponseMaxBytes int32
	// Fetchers is the number of connections to each leader.
	Fetchers int32

	// LeaderThrottledRate and FollowerThrottledRate are in bytes per second; math.MaxInt64 is no limit.
	LeaderThrottledRate, FollowerThrottledRate int64
	// The throttled rates are measured over QuotaWindows samples of length QuotaWindow.
	QuotaWindows int32
	QuotaWindow  time.Duration

	AutoLeaderRebalance    bool
	ImbalanceCheckInterval time.Duration
	ImbalancePercentage    int32

	ControlledShutdown        bool
	ControlledShutdownRetries int32
	ControlledShutdownBackoff time.Duration

	// RackAwareFetch sends a consumer to an in-sync replica in its own rack (KIP-392).
	RackAwareFetch bool
	// HeartbeatTimeout is how long another broker may be silent before it counts as failed. 0 turns the check off.
	HeartbeatTimeout time.Duration
}

const (
	replicaSelector   = "replica.selector.class"
	rackAwareSelector = "org.apache.kafka.common.replica.RackAwareReplicaSelector"
)

func followerKeys() []key {
	return []key{
		{name: "replica.lag.time.max.ms", typ: Long, def: "30000", rule: atLeast(1), access: Unrelated(),
			doc: "Milliseconds that a follower may stay behind its leader before it is removed from the ISR."},
		{name: "num.replica.fetchers", typ: Int, def: "1", rule: atLeast(1), dynamic: true, access: Unrelated(),
			doc: "Connections on which this broker fetches from each leader."},
		{name: "replica.fetch.wait.max.ms", typ: Int, def: "500", access: Unrelated(),
			doc: "Milliseconds that a leader holds a follower's fetch while there is nothing new. " +
				"Keep it below replica.lag.time.max.ms."},
		{name: "replica.fetch.min.bytes", typ: Int, def: "1", access: Unrelated(),
			doc: "Bytes that a follower's fetch waits for. A larger value delays writes with acks=all, " +
				"and limits each wait to a third of replica.lag.time.max.ms."},
		{name: "replica.fetch.max.bytes", typ: Int, def: "1048576", rule: atLeast(0), access: Unrelated(),
			doc: "Bytes of one partition that a follower fetches at a time. A larger batch is still replicated."},
		{name: "replica.fetch.response.max.bytes", typ: Int, def: "10485760", rule: atLeast(0), access: Unrelated(),
			doc: "Bytes of all partitions that a follower fetches at a time. A larger batch is still replicated."},
		{name: "replica.fetch.backoff.ms", typ: Int, def: "1000", rule: atLeast(0), access: Unrelated(),
			doc: "Longest wait in milliseconds before a follower fetches again after an error."},
		{name: "replica.socket.timeout.ms", typ: Int, def: "30000", access: Unrelated(),
			doc: "Milliseconds that a follower waits for its leader's response before it reconnects."},
		{name: replicaSelector, typ: String, null: true, access: Unrelated(),
			doc: "Set to " + rackAwareSelector + " to let a consumer with client.rack read from an in-sync replica " +
				"in its rack. With any other class, consumers read from the leader."},
	}
}

func throttleKeys() []key {
	return []key{
		{name: "leader.replication.throttled.rate", typ: Long, null: true, rule: atLeast(0),
			dynamic: true, hidden: true, access: Unrelated(),
			doc: "Bytes per second that this broker sends for the replicas in leader.replication.throttled.replicas. " +
				"Followers that are in sync are not slowed down."},
		{name: "follower.replication.throttled.rate", typ: Long, null: true, rule: atLeast(0),
			dynamic: true, hidden: true, access: Unrelated(),
			doc: "Bytes per second that this broker fetches for the replicas in " +
				"follower.replication.throttled.replicas. Replicas that are in sync are not slowed down."},
		{name: "replication.quota.window.num", typ: Int, def: "11", rule: atLeast(1), access: Unrelated(),
			doc: "Samples that throttled replication is measured over."},
		{name: "replication.quota.window.size.seconds", typ: Int, def: "1", rule: atLeast(1), access: Unrelated(),
			doc: "Length of one sample of throttled replication."},
	}
}

func leadershipKeys() []key {
	return []key{
		{name: "auto.leader.rebalance.enable", typ: Boolean, def: "true", access: Unrelated(),
			doc: "Whether the controller moves leadership back to the first replica of each partition."},
		{name: "leader.imbalance.check.interval.seconds", typ: Long, def: "300", rule: atLeast(1), access: Unrelated(),
			doc: "Seconds between the checks of auto.leader.rebalance.enable."},
		{name: "leader.imbalance.per.broker.percentage", typ: Int, def: "10", access: Unrelated(),
			doc: "Percentage of a broker's preferred partitions that others may lead before they are moved back."},
		{name: "controlled.shutdown.enable", typ: Boolean, def: "true", access: Unrelated(),
			doc: "Whether a broker has its partitions moved to other leaders before it stops."},
		{name: "controlled.shutdown.max.retries", typ: Int, def: "3", access: Unrelated(),
			doc: "Attempts at a controlled shutdown before the broker stops anyway."},
		{name: "controlled.shutdown.retry.backoff.ms", typ: Long, def: "5000", access: Unrelated(),
			doc: "Longest wait in milliseconds between two attempts at a controlled shutdown."},
		{name: "gregor.broker.heartbeat.timeout.ms", typ: Int, def: "1000", rule: atLeast(0), access: Unrelated(),
			doc: "Milliseconds that another broker may be silent before it counts as failed. With 0, a failure is " +
				"noticed only after zookeeper.session.timeout.ms or replica.lag.time.max.ms, as in Kafka."},
	}
}

// replication fills Server.Replication. Kafka puts no lower limit on several of the keys, so a value that cannot work
// is raised instead of rejected.
func (b *builder) replication() {
	s := b.server
	r := Replication{
		LagTimeMax:                s.duration("replica.lag.time.max.ms"),
		FetchWaitMax:              max(0, s.duration("replica.fetch.wait.max.ms")),
		FetchBackoff:              s.duration("replica.fetch.backoff.ms"),
		SocketTimeout:             s.duration("replica.socket.timeout.ms"),
		FetchMinBytes:             int32(max(0, s.integer("replica.fetch.min.bytes"))),
		FetchMaxBytes:             int32(s.integer("replica.fetch.max.bytes")),
		FetchResponseMaxBytes:     int32(s.integer("replica.fetch.response.max.bytes")),
		Fetchers:                  int32(s.integer("num.replica.fetchers")),
		LeaderThrottledRate:       s.rate("leader.replication.throttled.rate"),
		FollowerThrottledRate:     s.rate("follower.replication.throttled.rate"),
		QuotaWindows:              int32(s.integer("replication.quota.window.num")),
		QuotaWindow:               s.seconds("replication.quota.window.size.seconds"),
		AutoLeaderRebalance:       s.boolean("auto.leader.rebalance.enable"),
		ImbalanceCheckInterval:    s.seconds("leader.imbalance.check.interval.seconds"),
		ImbalancePercentage:       int32(max(0, s.integer("leader.imbalance.per.broker.percentage"))),
		ControlledShutdown:        s.boolean("controlled.shutdown.enable"),
		ControlledShutdownRetries: int32(max(0, s.integer("controlled.shutdown.max.retries"))),
		ControlledShutdownBackoff: Milliseconds(max(0, s.integer("controlled.shutdown.retry.backoff.ms"))),
		RackAwareFetch:            s.text(replicaSelector) == rackAwareSelector,
		HeartbeatTimeout:          s.duration("gregor.broker.heartbeat.timeout.ms"),
	}
	if r.SocketTimeout <= r.FetchWaitMax { // every fetch of an idle partition would time out
		r.SocketTimeout = r.FetchWaitMax + time.Second
	}
	if s.text(replicaSelector) != "" && !r.RackAwareFetch {
		b.warn(replicaSelector, "is ignored because "+noPlugins+", so consumers read from the leader; "+
			"to let them read in their own rack, set it to "+rackAwareSelector)
	}
	s.Replication = r
}

// rate reads a key in bytes per second that is no limit unless it is set.
func (s *Server) rate(name string) int64 {
	if s.values[name] == nil {
		return math.MaxInt64
	}
	return s.integer(name)
}

func (s *Server) seconds(name string) time.Duration {
	return time.Duration(min(s.integer(name), math.MaxInt64/int64(time.Second))) * time.Second
}

// ReplicaSet is the replicas of one topic that a throttle applies to. A nil set is empty.
type ReplicaSet struct {
	all      bool
	replicas map[replicaID]bool
}

type replicaID struct{ partition, broker int32 }

// Has reports whether the set has the replica of a partition on a broker.
func (s *ReplicaSet) Has(partition, broker int32) bool {
	return s != nil && (s.all || s.replicas[replicaID{partition, broker}])
}

// newReplicaSet reads a list that the rule throttled has accepted.
func newReplicaSet(items []string) *ReplicaSet {
	if len(items) == 0 {
		return nil
	}
	s := &ReplicaSet{all: items[0] == "*", replicas: map[replicaID]bool{}}
	for _, item := range items {
		partitionText, brokerText, _ := strings.Cut(item, ":")
		partition, partitionErr := strconv.ParseInt(partitionText, 10, 32)
		broker, brokerErr := strconv.ParseInt(brokerText, 10, 32)
		if partitionErr == nil && brokerErr == nil { // a number that is too large names no replica
			s.replicas[replicaID{int32(partition), int32(broker)}] = true
		}
	}
	return s
}
