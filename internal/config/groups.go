package config

import (
	"strings"
	"time"
)

// This file has the typed broker settings of consumer groups (KIP-848) and share groups (KIP-932).

// ConsumerGroups holds the settings that all groups of the consumer protocol share.
type ConsumerGroups struct {
	// Enabled reports whether group.coordinator.rebalance.protocols allows the protocol.
	Enabled bool
	MaxSize int32
	// Assignors has "uniform", "range" or both. The first is for groups whose members name none.
	Assignors []string
	// Upgrade and Downgrade are group.consumer.migration.policy: whether a group with members may move from the classic
	// protocol, and back to it.
	Upgrade, Downgrade bool
	// RegexRefresh is the age at which the topics of a regular expression are looked up again.
	RegexRefresh time.Duration
}

// ShareGroups holds the settings that all share groups share.
type ShareGroups struct {
	MaxSize     int32
	MaxSessions int32 // on this broker
	// InitializeRetry is the time after which a partition whose state could not be initialized is tried again.
	InitializeRetry time.Duration
	// DeadLetterPrefix is how the name of a dead-letter topic must begin. It may be empty.
	DeadLetterPrefix string
	// CreateDeadLetterTopics reports whether a missing dead-letter topic is created.
	CreateDeadLetterTopics bool
}

// ShareCoordinator holds the settings of __share_group_state and its coordinator.
type ShareCoordinator struct {
	Partitions  int32
	Replication int16
	// ReplicationSet reports whether the user chose Replication.
	ReplicationSet bool
	MinISR         int32
	SegmentBytes   int32
	Codec          int8 // number of the codec, as in a batch
	// UpdatesPerSnapshot is how many updates of a share partition are written before its next snapshot.
	UpdatesPerSnapshot int32
	WriteTimeout       time.Duration
}

func (s *Server) fillGroups() {
	policy := strings.ToLower(s.text(migrationPolicy))
	s.StreamsEnabled = s.hasProtocol("streams")
	s.ConsumerGroups = ConsumerGroups{
		Enabled:      s.hasProtocol("consumer"),
		MaxSize:      int32(s.integer("group.consumer.max.size")),
		Assignors:    s.consumerAssignors(),
		Upgrade:      policy != "disabled" && policy != "downgrade",
		Downgrade:    policy != "disabled" && policy != "upgrade",
		RegexRefresh: s.duration("group.consumer.regex.refresh.interval.ms"),
	}
	s.ShareGroups = ShareGroups{
		MaxSize:                int32(s.integer("group.share.max.size")),
		MaxSessions:            int32(s.integer("group.share.max.share.sessions")),
		InitializeRetry:        s.duration("group.share.initialize.retry.interval.ms"),
		DeadLetterPrefix:       s.text("errors.deadletterqueue.topic.name.prefix"),
		CreateDeadLetterTopics: s.boolean("errors.deadletterqueue.auto.create.topics.enable"),
	}
	s.ShareCoordinator = ShareCoordinator{
		Partitions:         int32(s.integer("share.coordinator.state.topic.num.partitions")),
		Replication:        int16(s.integer("share.coordinator.state.topic.replication.factor")),
		ReplicationSet:     s.given("share.coordinator.state.topic.replication.factor"),
		MinISR:             int32(s.integer("share.coordinator.state.topic.min.isr")),
		SegmentBytes:       int32(s.integer("share.coordinator.state.topic.segment.bytes")),
		UpdatesPerSnapshot: int32(s.integer("share.coordinator.snapshot.update.records.per.snapshot")),
		WriteTimeout:       s.duration("share.coordinator.write.timeout.ms"),
	}
	if codec := s.integer(shareStateCodec); isCodec(codec) {
		s.ShareCoordinator.Codec = int8(codec)
	}
}

// consumerAssignors returns the built-in assignors among those configured, or all of them if there is none.
func (s *Server) consumerAssignors() []string {
	var names []string
	for _, item := range s.list("group.consumer.assignors") {
		if name := assignorName(item); builtInAssignors().has(name) {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return builtInAssignors()
	}
	return distinct(names)
}

// assignorName returns the short name of one of Kafka's assignor classes, and any other text unchanged.
func assignorName(item string) string {
	if class, ok := strings.CutPrefix(item, "org.apache.kafka.coordinator.group.assignor."); ok {
		return strings.ToLower(strings.TrimSuffix(class, "Assignor"))
	}
	return item
}
