package config

func topicMirrorKeys() []key {
	return []key{{name: "gregor.mirror", typ: String, hidden: true,
		doc: "The link that copies this topic from another cluster, and the topic's state. Only gregor mirror changes it."}}
}
