package config

import (
	"gregor/internal/config/setting"
	"gregor/internal/protocol/topickey"
)

const (
	registryListener = "gregor.registry.listener"
	// registryName is the NAME in listener.name.NAME.ssl.* for gregor.registry.listener.
	registryName = "REGISTRY"
)

func registryKeys() []key {
	return []key{{name: registryListener, typ: String, null: true, rule: httpAddress{},
		access: setting.By(setting.Address),
		doc: "Address of the schema registry. Off unless set. A bare port is on 127.0.0.1. With https:// it uses the " +
			"ssl.* keys, which the prefix listener.name.registry. overrides. The gregor.http.* keys for hosts, " +
			"logins, a proxy and memory apply to it too."}}
}

func topicRegistryKeys() []key {
	return []key{
		{name: topickey.KeyValidation, typ: Boolean, def: "false", hidden: true,
			doc: "Reject records whose key is not null and names no schema of its subject, by default TOPIC-key."},
		{name: topickey.ValueValidation, typ: Boolean, def: "false", hidden: true,
			doc: "Reject records whose value is not null and names no schema of its subject, by default TOPIC-value."},
	}
}
