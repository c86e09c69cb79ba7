package config

func topicKeyIndexKeys() []key {
	return []key{{name: "gregor.key.index", typ: Boolean, def: "false", hidden: true,
		doc: "Keep an index of the keys beside each segment, which speeds up lookup by key. " +
			"It takes 8 bytes a record."}}
}
