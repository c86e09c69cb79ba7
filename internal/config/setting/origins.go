package setting

import "gregor/internal/protocol/topickey"

// MirrorOrigins has the text of a protocol.Origins.
var MirrorOrigins = Topic[string]{
	Name: topickey.MirrorOrigins, Hidden: true,
	OlderBrokers: setByMirror(), Mirror: NeverCopied, InKafka: Ignored(),
	Doc: "The ids that the topics of a queue had in the clusters from which they were copied. Only gregor mirror sets it.",
}
