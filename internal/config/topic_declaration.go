package config

import (
	"cmp"
	"slices"
	"sync"
)

// TopicKey is the one declaration of a topic's setting. Every decision is required, and their types explain them.
type TopicKey struct {
	// key has the name, the default, the limits and the description. Its type follows from field.
	key
	// broker names the broker's key that holds the default, if there is one. A default that several of the broker's
	// keys give, in units of their own, is in key.from instead.
	broker brokerDefault
	field  topicField

	OlderBrokers OlderBrokers
	Mirror       Mirroring
	InKafka      InKafka
	Cleanup      Cleanup
	Depends      Dependencies
	Internal     Restriction
}

// declareTopicKeys returns every declaration. Fields are set and conflicts are checked in this order, so a key follows
// those that it overrides or reads.
func declareTopicKeys() (all []*TopicKey) {
	declared := slices.Concat(
		topicSegmentKeys(), topicDiskKeys(), topicRetentionKeys(), topicCompactionKeys(), topicMessageKeys(),
		topicCompressionKeys(), topicReplicaKeys(), topicOpeningKeys(), topicLegacyKeys(),
		topicArchiveKeys(), topicDeliveryKeys(), topicTieringKeys(), topicLocalRetentionKeys(),
		topicRetentionGroupKeys(), topicScheduleKeys(), topicKeyIndexKeys(), topicMirrorKeys(), topicRegistryKeys(),
		topicBackupKeys())
	for i := range declared {
		k := &declared[i]
		k.typ = k.field.typ
		if k.broker.name != "" {
			k.from = same(k.broker.name)
		}
		all = append(all, k)
	}
	return all
}

// topicField says where a Topic has the value of a key.
type topicField struct {
	typ Type
	set func(t *Topic, parsed any)
}

// field returns the topicField of a key whose value is a T. set is not called for a key without a value.
func field[T bool | int32 | int64 | float64 | string | []string](set func(*Topic, T)) topicField {
	return topicField{typeOf[T](), func(t *Topic, parsed any) {
		if parsed != nil {
			set(t, convert[T](parsed))
		}
	}}
}

// brokerDefault is a broker's key that has the type, the default and the limits of a topic's key.
type brokerDefault struct {
	name  string
	fixed bool   // it cannot be changed at run time
	note  string // continues its description
}

func topicRows() (rows []key) {
	for _, k := range topicKeys() {
		rows = append(rows, k.key)
	}
	return rows
}

func brokerDefaultRows() (rows []key) {
	for _, k := range topicKeys() {
		if k.broker.name == "" {
			continue
		}
		doc := "Default of " + k.name + "."
		if k.broker.name == k.name {
			doc = "Default of the topic key of this name."
		}
		if k.broker.note != "" {
			doc += " " + k.broker.note
		}
		rows = append(rows, key{
			name: k.broker.name, typ: k.typ, def: k.def, rule: k.rule, dynamic: !k.broker.fixed, access: Unrelated(), doc: doc,
		})
	}
	return rows
}

// Name returns the name of the key.
func (k *TopicKey) Name() string { return k.name }

// Inherits reports whether a key of the broker can give this one its default.
func (k *TopicKey) Inherits(brokerKey string) bool {
	return slices.ContainsFunc(k.from, func(from link) bool { return from.name == brokerKey })
}

// AllTopicKeys returns the declarations of all topic keys, sorted by name. They must not be modified.
func AllTopicKeys() []*TopicKey { return sortedTopicKeys() }

var sortedTopicKeys = sync.OnceValue(func() []*TopicKey {
	return slices.SortedFunc(slices.Values(topicKeys()), func(a, b *TopicKey) int { return cmp.Compare(a.name, b.name) })
})

// TopicKeyNamed returns the declaration of a key, or nil if this release does not have it.
func TopicKeyNamed(name string) *TopicKey {
	all := AllTopicKeys()
	byName := func(k *TopicKey, name string) int { return cmp.Compare(k.name, name) }
	i, found := slices.BinarySearchFunc(all, name, byName)
	if !found {
		return nil
	}
	return all[i]
}
