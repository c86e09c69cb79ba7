package config

import "gregor/internal/protocol/topickey"

func topicMirrorKeys() []key {
	return []key{{name: topickey.Mirror, typ: String, hidden: true,
		doc: "The link that copies this topic from another cluster, and the topic's state. Only gregor mirror changes it."}}
}
