package config

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// This file has the broker keys of consumer groups (KIP-848) and share groups (KIP-932), and their checks.

const (
	migrationPolicy    = "group.consumer.migration.policy"
	rebalanceProtocols = "group.coordinator.rebalance.protocols"
	shareStateCodec    = "share.coordinator.state.topic.compression.codec"
)

// groupDefault completes k as group.NAME, the default of a group's key.
func groupDefault(name string, typ Type, k key) key {
	k.name, k.typ, k.doc = "group."+name, typ, "Default of the group key "+name+"."
	k.access = Unrelated()
	return k
}

// limitedKey returns the default of a group's key, and the keys that limit what a group may set. Either limit may be
// the zero key, for none.
func limitedKey(name string, def, least, most key) []key {
	least.name, most.name = limitKeys(name)
	least.access, most.access = Unrelated(), Unrelated()
	least.doc, most.doc = "Smallest "+name+" that a group may set.", "Largest "+name+" that a group may set."
	least.typ, most.typ = Int, Int
	return slices.DeleteFunc([]key{groupDefault(name, Int, def), least, most}, func(k key) bool { return k.def == "" })
}

func membershipKeys(kind string) []key {
	positive := func(def string) key { return key{def: def, rule: atLeast(1)} }
	return slices.Concat(
		limitedKey(kind+".session.timeout.ms", positive("45000"), positive("45000"), positive("60000")),
		limitedKey(kind+".heartbeat.interval.ms", positive("5000"), positive("5000"), positive("15000")),
		limitedKey(kind+".assignment.interval.ms", key{def: "1000", rule: atLeast(0), dynamic: true},
			key{def: "0", rule: atLeast(0)}, key{def: "15000", rule: atLeast(0)}),
	)
}

func consumerGroupKeys() []key {
	return append(membershipKeys("consumer"), []key{
		{name: rebalanceProtocols, typ: List, def: "classic,consumer,streams", access: Unrelated(),
			doc: "Without consumer or streams, this broker refuses that protocol; the features group.version and " +
				"streams.version do that for a whole cluster. Other entries have no effect: classic is always on."},
		{name: "group.consumer.max.size", typ: Int, def: maxInt, rule: atLeast(1), access: Unrelated(),
			doc: "Maximum number of members in a group of the consumer protocol."},
		{name: "group.consumer.assignors", typ: List, def: "uniform,range", access: Unrelated(),
			doc: "Assignors that members may choose with group.remote.assignor: uniform, range or both. " +
				"The first is the default. Custom classes are ignored with a warning."},
		{name: migrationPolicy, typ: String, def: "bidirectional", access: Unrelated(),
			doc: "How a group with members may change its protocol: upgrade (from classic to consumer), downgrade, " +
				"bidirectional or disabled."},
		{name: "group.consumer.regex.refresh.interval.ms", typ: Int, def: "600000", rule: atLeast(10000), hidden: true, access: Unrelated(),
			doc: "Milliseconds after which a subscribed regular expression is matched again, even if no topic has changed."},
	}...)
}

func shareGroupKeys() []key {
	ranged := func(def string, least, most int64) key { return key{def: def, rule: between{least, most}} }
	return slices.Concat(
		membershipKeys("share"),
		limitedKey("share.record.lock.duration.ms",
			ranged("30000", 1000, 3600000), ranged("15000", 1000, 30000), ranged("60000", 30000, 3600000)),
		limitedKey("share.delivery.count.limit", ranged("5", 2, 10), ranged("2", 2, 5), ranged("10", 5, 25)),
		limitedKey("share.partition.max.record.locks",
			ranged("2000", 100, 10000), ranged("100", 100, 2000), ranged("4000", 2000, 10000)),
		[]key{
			{name: "group.share.max.size", typ: Int, def: "200", rule: between{1, 1000}, access: Unrelated(),
				doc: "Maximum number of members in a share group."},
			{name: "group.share.max.share.sessions", typ: Int, def: "2000", rule: atLeast(1), access: Unrelated(),
				doc: "Maximum number of share sessions on this broker. A member has one on each broker that it reads from."},
			{name: "group.share.initialize.retry.interval.ms", typ: Int, def: "30000", rule: atLeast(1), hidden: true, access: Unrelated(),
				doc: "Longest wait in milliseconds between a share group's attempts to initialize the state of a partition."},
			{name: "errors.deadletterqueue.topic.name.prefix", typ: String, def: "dlq.", dynamic: true,
				access: By(Restricts),
				doc:    "How the name of a dead-letter topic must begin. Empty allows any name."},
			{name: "errors.deadletterqueue.auto.create.topics.enable", typ: Boolean, def: "false", dynamic: true, access: Unrelated(),
				doc: "Whether a missing dead-letter topic is created."},
		},
	)
}

func shareCoordinatorKeys() []key {
	return []key{
		{name: "share.coordinator.state.topic.num.partitions", typ: Int, def: "50", rule: atLeast(1), access: Unrelated(),
			doc: "Partitions of __share_group_state."},
		{name: "share.coordinator.state.topic.replication.factor", typ: Short, def: "3", rule: atLeast(1), access: Unrelated(),
			doc: "Replicas of __share_group_state when it is created." + internalFactor},
		{name: "share.coordinator.state.topic.min.isr", typ: Short, def: "2", rule: atLeast(1), access: Unrelated(),
			doc: "min.insync.replicas of __share_group_state when it is created, at most its number of replicas."},
		{name: "share.coordinator.state.topic.segment.bytes", typ: Int, def: "104857600", rule: atLeast(1), access: Unrelated(),
			doc: "segment.bytes of __share_group_state."},
		{name: shareStateCodec, typ: Int, def: "0", access: Unrelated(),
			doc: "How batches of __share_group_state are compressed: 0 not at all, 1 gzip, 2 snappy, 3 lz4, 4 zstd."},
		{name: "share.coordinator.snapshot.update.records.per.snapshot", typ: Int, def: "500", rule: between{0, 500}, access: Unrelated(),
			doc: "Updates of a share partition's state that are written between two snapshots of it."},
		{name: "share.coordinator.write.timeout.ms", typ: Int, def: "5000", rule: atLeast(1), access: Unrelated(),
			doc: "Milliseconds that a write to __share_group_state may take to become durable on all in-sync replicas."},
	}
}

// groupProtocols warns of what Kafka rejects. None of it is an error, because releases in which these keys had no
// effect started with such values.
func (b *builder) groupProtocols() {
	s := b.server
	for _, name := range groupLimited() {
		least, most := limitKeys(name)
		low, high := s.groupLimits(name)
		switch n := s.integer("group." + name); {
		case low <= n && n <= high:
		case low == math.MinInt64:
			b.warn("group."+name, fmt.Sprintf("is more than %s=%d, so %s; it applies, but raise that limit", most, high, kafkaRejects))
		case high == math.MaxInt64:
			b.warn("group."+name, fmt.Sprintf("is less than %s=%d, so %s; it applies, but lower that limit", least, low, kafkaRejects))
		default:
			b.warn("group."+name, fmt.Sprintf("is not between %s=%d and %s=%d, so %s; it applies, but groups can set only "+
				"values between these", least, low, most, high, kafkaRejects))
		}
	}
	for _, kind := range []string{"group.consumer.", "group.share.", "group.streams."} {
		heartbeat, session := kind+"heartbeat.interval.ms", kind+"session.timeout.ms"
		if s.integer(heartbeat) >= s.integer(session) {
			b.warn(heartbeat, fmt.Sprintf("is not less than %s=%d, so a third of that is used; lower it",
				session, s.integer(session)))
		}
	}
	b.groupChoices()
}

// groupChoices warns of names and numbers that stand for nothing.
func (b *builder) groupChoices() {
	s := b.server
	if !migrationPolicies().has(strings.ToLower(s.text(migrationPolicy))) {
		b.warn(migrationPolicy, "is unknown, so bidirectional is used; allowed: "+migrationPolicies().allowed())
	}
	isCustom := func(item string) bool { return !builtInAssignors().has(assignorName(item)) }
	if assignors := s.list("group.consumer.assignors"); len(assignors) == 0 || slices.ContainsFunc(assignors, isCustom) {
		b.warn("group.consumer.assignors", "may list only uniform and range, because "+noPlugins+"; members can use "+
			strings.Join(s.ConsumerGroups.Assignors, " and "))
	}
	protocols, known := listItems(strings.ToLower(s.text(rebalanceProtocols))), oneOf{"classic", "consumer", "share", "streams"}
	if unknown, _ := known.problem(protocols); unknown != "" {
		b.warn(rebalanceProtocols, "has the unknown entry "+unknown+", which is ignored; allowed: "+known.allowed())
	} else if !slices.Contains(protocols, "classic") {
		b.warn(rebalanceProtocols, "lacks classic, which cannot be turned off, and "+kafkaRejects+"; add it")
	}
	if !isCodec(s.integer(shareStateCodec)) {
		b.warn(shareStateCodec, "is no codec, so nothing is compressed; allowed: a number from 0 to 4")
	}
}

func migrationPolicies() oneOf { return oneOf{"bidirectional", "upgrade", "downgrade", "disabled"} }

func builtInAssignors() oneOf { return oneOf{"uniform", "range"} }

func isCodec(n int64) bool { return 0 <= n && n <= 4 }

// CheckGroupDefault returns a *ResourceError if name is the default of a group's key, such as
// group.share.assignment.interval.ms, and its value is outside the limits for that key. NewServer only warns of that.
func (s *Server) CheckGroupDefault(name string) error {
	own, ok := strings.CutPrefix(name, "group.")
	if !ok || !slices.Contains(groupLimited(), own) {
		return nil
	}
	least, most := limitKeys(own)
	low, high := s.groupLimits(own)
	switch n := s.integer(name); {
	case n < low:
		return &ResourceError{Key: name, text: name + " must be greater than or equal to " + least}
	case n > high:
		return &ResourceError{Key: name, text: name + " must be less than or equal to " + most}
	}
	return nil
}
