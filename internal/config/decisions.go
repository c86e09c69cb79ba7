package config

import (
	"strings"

	"gregor/internal/protocol/topickey"
)

// This file has the decisions that every TopicKey makes. A test refuses the zero value of each.

// OlderBrokers declares whether a topic may get a key while Apache Kafka or an older gregor is a member of the cluster.
// An older gregor neither deletes nor compacts a topic with a key that it does not know, and Kafka ignores the key.
// The zero value means that nobody has decided.
type OlderBrokers struct {
	// Capability is what every member must have before the key is set or changed. This release always registers it.
	Capability string
	// OnlyIf limits the need to one value, such as "true".
	OnlyIf Condition
	// Harm completes "broker 7 runs Apache Kafka or an older gregor, and" in the refusal. It may be empty.
	Harm string

	// Unchecked says why the key needs no such check.
	Unchecked string
}

// anyBroker is for a key that Kafka has too, or that every release of gregor knows.
func anyBroker() OlderBrokers {
	return OlderBrokers{Unchecked: "Kafka has it, or every gregor does"}
}

// ownRule is for a key whose need depends on other keys or on the broker's settings. Its Rule checks the brokers.
func ownRule() OlderBrokers { return OlderBrokers{Unchecked: "package topics has a rule for it"} }

// harmlessIfIgnored is for a key without which a broker deletes no record that has not expired.
func harmlessIfIgnored() OlderBrokers {
	return OlderBrokers{Unchecked: "a broker that lacks it deletes no record that has not expired"}
}

// setByMirror is for the keys that users cannot set.
func setByMirror() OlderBrokers {
	return OlderBrokers{Unchecked: "only a mirror or a restore sets it"}
}

// Mirroring declares whether a mirror takes a topic's key from its source. The zero value is undecided.
type Mirroring int8

const (
	// Copied is for a key that describes the application. It is copied if the source's topic has it, or inherits
	// another value than it would here. If this cluster refuses it, the mirror goes on without it.
	Copied Mirroring = iota + 1
	// AlwaysCopied keys get the source's effective value even if it is a default. No key may join or leave them,
	// because a mirror stores its copied keys as the difference from these.
	AlwaysCopied
	// CopiedOnRequest is for a key that describes the source's brokers and disks. A link must include it by name.
	CopiedOnRequest
	// NeverCopied is for a key that records what an operator is doing to the topic at the source, such as closing it.
	NeverCopied
)

// InKafka declares what becomes of a topic's key after an export. The zero value means that nobody has decided.
type InKafka struct {
	// Known is set for Kafka's own keys, and Ignored for gregor's.
	Known, Ignored bool
	// Deletes names the records that the key saves from retention in gregor. The export warns that Kafka deletes them.
	Deletes string
	// OnlyIf limits the warning to one value, such as "true".
	OnlyIf Condition
}

// known is for a key that Kafka has, or had in an earlier release.
func known() InKafka { return InKafka{Known: true} }

// ignored is for a key without which Kafka deletes no record that gregor would keep.
func ignored() InKafka { return InKafka{Ignored: true} }

// ignoredAndDeletes is for a key that saves records from retention.
func ignoredAndDeletes(records string) InKafka { return InKafka{Ignored: true, Deletes: records} }

// Condition is the value of a key for which a decision holds. The empty one stands for every value.
type Condition string

// Holds compares a value as the broker parses a boolean.
func (c Condition) Holds(value string) bool {
	return c == "" || strings.EqualFold(strings.TrimSpace(value), string(c))
}

// MirroringOf returns the decision for any key of a source, which may be a newer release or another product.
func MirroringOf(name string) Mirroring {
	switch k := TopicKeyNamed(name); {
	case k != nil:
		return k.Mirror
	case topickey.IsState(name):
		return NeverCopied
	}
	return Copied
}

// Answer is a bool whose zero value means that nobody has decided.
type Answer int8

// The answers.
const (
	No Answer = iota + 1
	Yes
)

// Cleanup declares how a key bears on which records retention and compaction delete.
type Cleanup struct {
	// Decides says that the key deletes records, or saves them from deletion. Each broker notes its value, and holds
	// cleanup if the metadata loses a change of it.
	Decides Answer
	// UsesState says that retention depends on state outside the log while the key is true, or not empty. Only a check
	// of all topics renews such state.
	UsesState Answer
	// BlocksImport says that the key is Kafka's, and that its default may delete more than its value. An import then
	// stops at an invalid value instead of dropping it.
	BlocksImport Answer
	// Holds says that the key saves records from retention.ms and retention.bytes at a mirror's source. A mirror whose
	// cluster refuses the key lifts those two limits.
	Holds Answer

	// KeepAll is the value that a mirror takes if it cannot have the source's, because a local default might delete
	// more. Only a key that is AlwaysCopied can have one.
	KeepAll *string
}

// noCleanup is for a key that has no say in which records are deleted.
func noCleanup() Cleanup { return Cleanup{Decides: No, UsesState: No, BlocksImport: No, Holds: No} }

// Dependencies declares what else a key's value must go with.
type Dependencies struct {
	// check refuses a conflict with the topic's other keys, also when the broker's defaults change. A conflict is
	// checked by only one of its keys.
	check func(*Topic) error
	// Rule refuses a request for what the other topics, the broker or the cluster do not allow.
	Rule Rule
	// MainKey is the key without which this one means nothing. A mirror copies them together or not at all.
	MainKey string
	// Feature is what the broker needs for the value true. Without it, gregor serve --dev skips the key in its file.
	Feature Feature
}

// NoMainKey is the MainKey of a key that has a meaning by itself.
const NoMainKey = "none"

func noConflict(*Topic) error { return nil }

// onNothing is for a key whose every valid value can always be set.
func onNothing() Dependencies {
	return Dependencies{check: noConflict, Rule: NoRule, MainKey: NoMainKey, Feature: NoFeature}
}

// Rule names a rule of package topics, which knows the cluster. A test there demands that it exists.
type Rule string

// The rules.
const (
	NoRule       Rule = "none"
	ArchiveRule  Rule = "archive"
	DeliveryRule Rule = "delivery"
	SchemaRule   Rule = "schema validation"
	TieringRule  Rule = "tiering"
	FormatRule   Rule = "message format"
)

// Feature is a part of the broker that its settings may leave off.
type Feature int8

// The features.
const (
	NoFeature Feature = iota + 1
	TieringFeature
	BackupFeature
	ArchiveFeature
	RegistryFeature
)

// Restriction declares whether every internal topic must keep the key's default. It must if another value would let
// others write to the topic, delete from it or lose its records, or if the topic could not be read without the store.
type Restriction struct {
	Applies Answer
	Value   string
}

func unrestricted() Restriction { return Restriction{Applies: No} }

func mustBe(value string) Restriction { return Restriction{Applies: Yes, Value: value} }
