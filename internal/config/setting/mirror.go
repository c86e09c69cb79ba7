package setting

import (
	"strings"

	"gregor/internal/protocol/topickey"
)

// IsMirrorHistory reports whether a topic's key says where its records came from. Such a key is true only of this topic
// in this cluster, so users cannot change it, and it is described only by name, lest a tool copy it.
func IsMirrorHistory(key string) bool { return strings.HasPrefix(key, topickey.Mirror+".") }

// MirrorForks has the text of a mirrorlog.Forks.
var MirrorForks = Topic[string]{
	Name: topickey.MirrorForks, Hidden: true,
	OlderBrokers: setByMirror(), Mirror: NeverCopied, InKafka: Ignored(),
	Doc: "Where the records from another cluster end in each partition. Only gregor mirror and " +
		"gregor backup restore set it.",
}

// MirrorAWSCredentials is not dynamic, because only the operator of a machine may lend its files or its role.
var MirrorAWSCredentials = Broker[string]{
	Name: "gregor.mirror.aws.credentials", Hidden: true,
	Access: By(Chooses),
	Doc: "AWS keys that mirror links may use for MSK: instance for the role of the pod or machine, or the path of a " +
		"credentials file. Everyone with ALTER on the cluster can then copy what those keys may read."}
