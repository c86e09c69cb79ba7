package config

import "gregor/internal/protocol/topickey"

func topicKeyIndexKeys() []key {
	return []key{{name: topickey.KeyIndex, typ: Boolean, def: "false", hidden: true,
		doc: "Keep an index of the keys beside each segment, which speeds up lookup by key. " +
			"It takes 8 bytes a record."}}
}
