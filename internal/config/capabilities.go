package config

// The capabilities that a topic's settings can need of a broker, which registers them; see meta.BrokerNode.
const (
	// BackupCapability says that the broker knows the continuous backup.
	BackupCapability = "continuous-backup"
	// DeliveryCapability says that it delivers delayed records, and knows the archive.
	DeliveryCapability = "delivery"
	// DeliveryHashesCapability says that it can repeat a round of delivery that has another hash than Java's.
	DeliveryHashesCapability = "delivery-hashes"
	// RegistryCapability says that its schema registry is on.
	RegistryCapability = "registry"
	// RetentionGroupsCapability says that it honours gregor.retention.groups.
	RetentionGroupsCapability = "retention-groups"
	// StrategiesCapability says that it knows the settings for subject name strategies.
	StrategiesCapability = "subject-name-strategies"
	// TieredCapability says that it has a remote store.
	TieredCapability = "tiered"
	// TieredLogsCapability says that it knows of records below its first segment, with or without a store.
	TieredLogsCapability = "tiered-logs"
	// TieredMirrorCapability says that it has a remote store, and keeps the last batch of a mirror on its disk. Without
	// that batch, it could not tell whether the source still has the same log. Releases 0.7 and 0.8 look for it.
	TieredMirrorCapability = "tiered-mirror"
)
