package systemtopic

import (
	"maps"
	"strconv"
	"sync"

	"gregor/internal/config"
)

// The names of the topics.
const (
	Offsets        = "__consumer_offsets"
	Transactions   = "__transaction_state"
	ShareState     = "__share_group_state"
	Delivery       = "__gregor_delivery"
	RemoteMetadata = "__remote_log_metadata"
	Schemas        = "_schemas"
)

const (
	cleanupPolicy   = "cleanup.policy"
	compression     = "compression.type"
	flushMessages   = "flush.messages"
	maxMessageBytes = "max.message.bytes"
	minISR          = "min.insync.replicas"
	retentionBytes  = "retention.bytes"
	retentionMs     = "retention.ms"
	segmentBytes    = "segment.bytes"
	uncleanElection = "unclean.leader.election.enable"

	offsetsReplication = "offsets.topic.replication.factor"
)

// Topic is a row of the table. It must not be modified. No topic may grow, because keys hash to its partitions.
type Topic struct {
	Name  string
	Holds string // completes "topic NAME holds"
	// ReplicationKey is the broker setting for the number of replicas.
	ReplicationKey string
	// A new topic gets both sets of keys. Only Defaults may be changed. See also requiredOfAll.
	Defaults, Required map[string]string

	// Internal is the flag in Metadata responses. A topic without it is ordinary while its feature is off.
	Internal        bool
	SinglePartition bool
	ClientsMayWrite bool // with the client id of Kafka's tools
	InBackup        bool // a backup in the bucket has its records
	Transient       bool // it describes work in progress, so a restore leaves it out

	layout func(*config.Server) Layout
	// The topic is in use while its feature is enabled, or while another topic needs it. Either function may be nil.
	enabled  func(*config.Server) bool
	neededBy func(*config.Topic) bool
	toDelete string // advice for whoever tries to delete it while it is in use
}

// Layout is what the broker's settings decide about a new topic.
type Layout struct {
	Partitions     int32
	Replication    int16
	ReplicationSet bool // by the user

	segmentBytes, minISR int32 // 0 leaves the key to Defaults
}

// requiredOfAll returns the values that every topic needs. They are the defaults, so a new topic does not store them.
func requiredOfAll() map[string]string {
	required := map[string]string{}
	for _, key := range config.AllTopicKeys() {
		if key.Internal.Applies == config.Yes {
			required[key.Name()] = key.Internal.Value
		}
	}
	return required
}

var table = sync.OnceValue(func() []*Topic {
	return []*Topic{{
		Name: Offsets, Holds: "the groups and their committed offsets", ReplicationKey: offsetsReplication,
		Required: map[string]string{cleanupPolicy: "compact"},
		Defaults: map[string]string{compression: "producer", segmentBytes: "104857600"},
		Internal: true, ClientsMayWrite: true, InBackup: true,
		layout: offsetsLayout, enabled: always, toDelete: "remove groups with gregor group delete",
	}, {
		Name: Transactions, Holds: "the state of transactions", ReplicationKey: "transaction.state.log.replication.factor",
		Required: map[string]string{cleanupPolicy: "compact", uncleanElection: "false"},
		Defaults: map[string]string{compression: "uncompressed", segmentBytes: "104857600"},
		Internal: true, ClientsMayWrite: true, Transient: true,
		layout: transactionsLayout, enabled: always, toDelete: "end transactions with gregor cluster txn abort",
	}, {
		Name: ShareState, Holds: "the progress of share groups",
		ReplicationKey: "share.coordinator.state.topic.replication.factor",
		// An update does not replace the earlier records of its key, so only the coordinator can prune the log.
		Required: map[string]string{cleanupPolicy: "delete", retentionMs: "-1", retentionBytes: "-1"},
		Defaults: map[string]string{compression: "producer", segmentBytes: "104857600"},
		Internal: true, ClientsMayWrite: true, InBackup: true,
		layout: shareStateLayout, enabled: always, toDelete: "remove groups with gregor group delete",
	}, {
		Name: Delivery, Holds: "the progress of delayed delivery", ReplicationKey: offsetsReplication,
		Required: map[string]string{cleanupPolicy: "compact", flushMessages: "1", uncleanElection: "false"},
		// A new leader reads all that is not compacted, so segments are small.
		Defaults: map[string]string{compression: "producer", segmentBytes: "16777216"},
		Internal: true, SinglePartition: true, Transient: true,
		layout:   singleLayout,
		neededBy: func(c *config.Topic) bool { return c.Delivery.To != "" },
		toDelete: "remove gregor.deliver.to from all topics first",
	}, {
		Name: RemoteMetadata, Holds: "the list of segments in tiered storage", ReplicationKey: offsetsReplication,
		// Its records have no keys. It is not in a backup, because a restore lists the bucket.
		Required: map[string]string{cleanupPolicy: "delete", retentionMs: "-1", retentionBytes: "-1", uncleanElection: "false"},
		Defaults: map[string]string{
			compression: "producer", flushMessages: "1", maxMessageBytes: "8388608", minISR: "2", segmentBytes: "16777216",
		},
		Internal: true,
		layout:   remoteMetadataLayout,
		enabled:  func(s *config.Server) bool { return s.Tiering },
		neededBy: func(c *config.Topic) bool { return c.RemoteStorageEnable },
		toDelete: "turn remote.storage.enable off on all topics, and restart the brokers without a store first",
	}, {
		Name: Schemas, Holds: "the schema registry", ReplicationKey: offsetsReplication,
		Required: map[string]string{cleanupPolicy: "compact", flushMessages: "1", uncleanElection: "false"},
		// A schema grows when it is escaped in JSON.
		Defaults:        map[string]string{compression: "producer", maxMessageBytes: "8388608", segmentBytes: "104857600"},
		SinglePartition: true, InBackup: true,
		layout:   singleLayout,
		enabled:  func(s *config.Server) bool { return s.Registry.Address != "" },
		toDelete: "restart the brokers without gregor.registry.listener first",
	}}
})

func always(*config.Server) bool { return true }

func singleLayout(s *config.Server) Layout {
	if !s.InCluster() {
		return Layout{Partitions: 1, Replication: 1}
	}
	return Layout{Partitions: 1, Replication: s.OffsetsTopicReplication, ReplicationSet: s.OffsetsTopicReplicationSet}
}

func offsetsLayout(s *config.Server) Layout {
	return Layout{
		Partitions: s.OffsetsTopicPartitions, segmentBytes: s.OffsetsTopicSegmentBytes,
		Replication: s.OffsetsTopicReplication, ReplicationSet: s.OffsetsTopicReplicationSet,
	}
}

func transactionsLayout(s *config.Server) Layout {
	return Layout{
		Partitions: s.TransactionTopicPartitions, segmentBytes: s.TransactionSegmentBytes, minISR: s.TransactionMinISR,
		Replication: s.TransactionReplication, ReplicationSet: s.TransactionReplicationSet,
	}
}

func shareStateLayout(s *config.Server) Layout {
	c := s.ShareCoordinator
	return Layout{
		Partitions: c.Partitions, segmentBytes: c.SegmentBytes, minISR: int32(c.MinISR),
		Replication: c.Replication, ReplicationSet: c.ReplicationSet,
	}
}

func remoteMetadataLayout(s *config.Server) Layout {
	return Layout{
		Partitions:  int32(config.RemoteMetadataPartitions.Of(s)),
		Replication: s.OffsetsTopicReplication, ReplicationSet: s.OffsetsTopicReplicationSet,
	}
}

// All returns the rows.
func All() []*Topic { return table() }

// Named returns the row of a topic, or nil.
func Named(name string) *Topic {
	for _, t := range table() {
		if t.Name == name {
			return t
		}
	}
	return nil
}

// Protected is like Named, but returns nil for a topic that is ordinary under these settings.
func Protected(s *config.Server, name string) *Topic {
	if t := Named(name); t != nil && (t.Internal || t.enabled(s)) {
		return t
	}
	return nil
}

// Layout returns the size of a new topic.
func (t *Topic) Layout(s *config.Server) Layout { return t.layout(s) }

// Keys returns Defaults and Required in a new map.
func (t *Topic) Keys() map[string]string {
	keys := maps.Clone(t.Defaults)
	maps.Copy(keys, t.Required)
	return keys
}

// KeysFor returns the keys with which a broker creates the topic.
func (t *Topic) KeysFor(s *config.Server) map[string]string {
	keys, l := t.Keys(), t.layout(s)
	if l.segmentBytes > 0 {
		keys[segmentBytes] = strconv.Itoa(int(l.segmentBytes))
	}
	if l.minISR > 0 && s.InCluster() {
		keys[minISR] = strconv.Itoa(int(l.minISR))
	}
	return keys
}

// IsInternal reports whether Metadata responses mark the topic as the broker's own.
func IsInternal(name string) bool {
	t := Named(name)
	return t != nil && t.Internal
}
