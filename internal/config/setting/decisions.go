package setting

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"gregor/internal/protocol/topickey"
)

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

// AnyBroker is for a key that Kafka has too, or that every release of gregor knows.
func AnyBroker() OlderBrokers {
	return OlderBrokers{Unchecked: "Kafka has it, or every gregor does"}
}

// OwnRule is for a key whose need depends on other keys or on the broker's settings. It has a rule in package topics.
func OwnRule() OlderBrokers { return OlderBrokers{Unchecked: "package topics has a rule for it"} }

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

// Known is for a key that Kafka has, or had in an earlier release.
func Known() InKafka { return InKafka{Known: true} }

// Ignored is for a key without which Kafka deletes no record that gregor would keep.
func Ignored() InKafka { return InKafka{Ignored: true} }

// IgnoredAndDeletes is for a key that saves records from retention.
func IgnoredAndDeletes(records string) InKafka { return InKafka{Ignored: true, Deletes: records} }

// Condition is the value of a key for which a decision holds. The empty one stands for every value.
type Condition string

// Holds compares a value as the broker parses a boolean.
func (c Condition) Holds(value string) bool {
	return c == "" || strings.EqualFold(strings.TrimSpace(value), string(c))
}

// AllTopicKeys returns the declarations of all topic keys, sorted by name. They must not be modified.
func AllTopicKeys() []Key { return allTopicKeys() }

var allTopicKeys = sync.OnceValue(func() []Key {
	all := fieldKeys()
	for _, declaration := range TopicKeys {
		key, _ := declaration.Declared()
		all = append(all, key)
	}
	slices.SortFunc(all, func(a, b Key) int { return cmp.Compare(a.Name, b.Name) })
	return all
})

// MirroringOf returns the decision for any key of a source, which may be a newer release or another product.
func MirroringOf(name string) Mirroring {
	all := AllTopicKeys()
	i, known := slices.BinarySearchFunc(all, name, func(k Key, name string) int { return cmp.Compare(k.Name, name) })
	switch {
	case known:
		return all[i].Mirror
	case topickey.IsState(name):
		return NeverCopied
	}
	return Copied
}
