package config

import (
	"strings"

	"gregor/internal/protocol/topickey"
)

func topicMirrorKeys() []TopicKey {
	return []TopicKey{{
		key: key{name: topickey.Mirror, hidden: true,
			doc: "The link that copies this topic from another cluster, and the topic's state. Only gregor " +
				"mirror changes it."},
		field: field(func(t *Topic, v string) { t.Mirror = v }),

		OlderBrokers: setByMirror(), Mirror: NeverCopied, InKafka: ignored(),
		Cleanup: noCleanup(), Depends: onNothing(), Internal: unrestricted(),
	}, {
		key: key{name: topickey.MirrorForks, null: true, hidden: true,
			doc: "Where the records from another cluster end in each partition. Only gregor mirror and gregor " +
				"backup restore set it."},
		field: field(func(t *Topic, v string) { t.MirrorForks = v }),

		OlderBrokers: setByMirror(), Mirror: NeverCopied, InKafka: ignored(),
		Cleanup: noCleanup(), Depends: onNothing(), Internal: unrestricted(),
	}, {
		key: key{name: topickey.MirrorOrigins, null: true, hidden: true,
			doc: "The ids that the topics of a queue had in the clusters from which they were copied. Only " +
				"gregor mirror sets it."},
		field: field(func(t *Topic, v string) { t.MirrorOrigins = v }),

		OlderBrokers: setByMirror(), Mirror: NeverCopied, InKafka: ignored(),
		Cleanup: noCleanup(), Depends: onNothing(), Internal: unrestricted(),
	}}
}

// IsMirrorHistory reports whether a topic's key says where its records came from. Such a key is true only of this topic
// in this cluster, so users cannot change it, and it is described only by name, lest a tool copy it.
func IsMirrorHistory(key string) bool { return strings.HasPrefix(key, topickey.Mirror+".") }

// MirrorAWSCredentials is not dynamic, because only the operator of a machine may lend its files or its role.
var MirrorAWSCredentials = BrokerKey[string]{
	name: "gregor.mirror.aws.credentials", null: true, hidden: true,
	access: By(Chooses),
	doc: "AWS keys that mirror links may use for MSK: instance for the role of the pod or machine, or the path of a " +
		"credentials file. Everyone with ALTER on the cluster can then copy what those keys may read."}
