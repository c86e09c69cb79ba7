package config

import (
	"time"

	"gregor/internal/protocol/topickey"
)

// The values of BackupScope.
const (
	ScopeAuto   = "auto"
	ScopeAll    = "all"
	ScopeTiered = "tiered"
)

// The settings of the continuous backup.
var (
	BackupScope = BrokerKey[string]{
		name: "gregor.backup.scope", def: ScopeAuto, rule: oneOf{ScopeAuto, ScopeAll, ScopeTiered}, dynamic: true,
		access: Unrelated(),
		doc: "Whose records are backed up: all topics, continuously, or only the closed segments of tiered topics. " +
			"auto is all for a new store, and otherwise what the store has."}
	BackupRetention = BrokerKey[time.Duration]{
		name: "gregor.backup.retention.ms", def: "86400000", rule: atLeast(0), dynamic: true,
		access: Unrelated(),
		doc:    "Milliseconds for which past moments can be restored. 0 keeps only the newest, and erases deleted records."}
	RestoreIfEmpty = BrokerKey[string]{
		name: "gregor.backup.restore.if.empty", def: "false", rule: oneOf{"false", "true", "force"},
		access: Unrelated(),
		doc: "Whether a single broker with an empty data directory restores the backup at its start. " +
			"true waits until the former owner of the store cannot be running, and force does not."}
)

func topicBackupKeys() []TopicKey {
	return []TopicKey{{
		key: key{name: topickey.BackupEnable, def: "true", hidden: true,
			doc: "Whether the continuous backup has the topic's records."},
		field: field(func(t *Topic, v bool) { t.BackupEnable = v }),

		OlderBrokers: OlderBrokers{Capability: BackupCapability},
		Mirror:       Copied, InKafka: ignored(),
		Cleanup: noCleanup(), Internal: unrestricted(),
		Depends: Dependencies{check: noConflict, Rule: NoRule, MainKey: NoMainKey, Feature: BackupFeature},
	}}
}
