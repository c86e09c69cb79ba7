package config

import "gregor/broker/internal/core/tierconfig"

func topicRemoteKeys() []key {
	return []key{
		{name: "remote.storage.enable", typ: Boolean, def: "false",
			doc: "Copy closed segments to the store of gregor.remote.url, where consumers can still read them."},
		{name: "remote.log.copy.disable", typ: Boolean, def: "false",
			doc: "Stop copying to the store. What is there stays readable until it expires."},
		{name: "remote.log.delete.on.disable", typ: Boolean, def: "false",
			doc: "Allow remote.storage.enable to be turned off, which deletes the topic's records from the store."},
		{name: "local.retention.ms", typ: Long, rule: atLeast(-2), from: same("log.local.retention.ms"),
			doc: "Milliseconds that the segments of a tiered topic stay on the local disk; -2 is retention.ms."},
		{name: "local.retention.bytes", typ: Long, rule: atLeast(-2), from: same("log.local.retention.bytes"),
			doc: "Bytes of a tiered partition that stay on the local disk; -2 is retention.bytes."},
		{name: "remote.copy.lag.ms", typ: Long, rule: atLeast(-1), from: same("log.remote.copy.lag.ms"),
			doc: "Age in milliseconds at which a closed segment is copied; -1 is local.retention.ms."},
		{name: "remote.copy.lag.bytes", typ: Long, rule: atLeast(-1), from: same("log.remote.copy.lag.bytes"),
			doc: "Bytes of newer records at which a segment is copied, whatever its age; -1 is local.retention.bytes."},
	}
}

// remote needs the retention of t.
func (r topicReader) remote(t *Topic) {
	inherit := func(name string, marker, inherited int64) int64 {
		if n := r.long(name); n != marker {
			return n
		}
		return inherited
	}
	t.LocalRetentionMs = inherit("local.retention.ms", -2, t.RetentionMs)
	t.LocalRetentionBytes = inherit("local.retention.bytes", -2, t.RetentionBytes)
	*tierconfig.Of(&t.topicTiering) = tierconfig.Topic{
		Enabled:         r.boolean("remote.storage.enable"),
		CopyDisabled:    r.boolean("remote.log.copy.disable"),
		DeleteOnDisable: r.boolean("remote.log.delete.on.disable"),
		CopyLagMs:       inherit("remote.copy.lag.ms", -1, t.LocalRetentionMs),
		CopyLagBytes:    inherit("remote.copy.lag.bytes", -1, t.LocalRetentionBytes),
	}
}

// checkRemote has the one rule that must also hold when the broker's defaults change. The others apply to requests.
func checkRemote(t *Topic) error {
	if tierconfig.Of(t).Enabled && t.CleanupPolicy.Compact {
		return &TopicError{Key: "remote.storage.enable", text: "Remote log storage only supports topics with " +
			"cleanup.policy=delete or cleanup.policy being an empty list."}
	}
	return nil
}
