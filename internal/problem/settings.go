package problem

// The comparison of settings. Neither kind is strict, because settings differ during every rolling change.
var (
	// SettingsDiffer means that brokers differ in a setting that should be equal, or advertise the same address.
	// Symptom: nodes.
	// Fix: finish the rolling change, or correct the broker that the message names.
	SettingsDiffer = Kind{Name: "settings_differ", Impact: AtRisk, Page: "reference/settings.md#settings-that-differ"}

	// SettingsUnknown means that a broker cannot compare its settings with those of the others.
	// Symptom: nodes.
	// Fix: start the other brokers, and allow brokers DescribeConfigs on the cluster.
	SettingsUnknown = Kind{Name: "settings_unknown", Impact: AtRisk, Page: "reference/settings.md#settings-that-differ"}
)

// UnsyncedTopics means that topics acknowledge records before they are on disk, as in Kafka.
// Symptom: other.
// Fix: unless that is meant, set `flush.messages=1`.
var UnsyncedTopics = Kind{Name: "unsynced_topics", Impact: Note, Page: "operations/configuration.md#durability"}

// SettingMissing means that a broker's settings lack its earlier retention, backup or authorizer.
// Symptom: records.
// Fix: check `--config`, and set the key again.
var SettingMissing = Kind{
	Name: "setting_missing", Impact: AtRisk, Page: "reference/settings.md#settings-that-differ", Strict: true,
}

// ProtectionDiffers means that a broker lacks a protection that another has.
// Symptom: logins.
// Fix: finish the rolling change, or correct that broker.
var ProtectionDiffers = Kind{
	Name: "protection_differs", Impact: AtRisk, Page: "reference/security.md#secured-data-stays-secured", Strict: true,
}

// ACLsNotEnforced means that ACLs exist, but a broker has no authorizer.
// Symptom: logins.
// Fix: unless that is meant, set `authorizer.class.name`.
var ACLsNotEnforced = Kind{Name: "acls_not_enforced", Impact: Note, Page: "reference/acls.md#turning-acls-on"}
