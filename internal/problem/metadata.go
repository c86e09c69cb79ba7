package problem

// Metadata.
var (
	SettingsLost = Kind{
		Name: "settings_lost", Impact: AtRisk, Page: "operations/data-directories.md", Strict: true, DataMissing: true,
	}
	OldMetadata     = Kind{Name: "old_metadata", Impact: AtRisk, Page: "operations/old-metadata.md", Strict: true}
	RecordsSetAside = Kind{
		Name: "records_set_aside", Impact: AtRisk, Page: "operations/old-metadata.md", Strict: true, DataMissing: true,
	}
	UnservedLogs = Kind{
		Name: "unserved_logs", Impact: AtRisk, Page: "operations/old-metadata.md", Strict: true, DataMissing: true,
	}
	MovedReplicasKept = Kind{
		Name: "moved_replicas_kept", Impact: AtRisk, Page: "operations/old-metadata.md", Strict: true,
	}
	RetentionHeld        = Kind{Name: "retention_held", Impact: WorkStalled, Page: "operations/old-metadata.md", Strict: true}
	RetentionUnprotected = Kind{
		Name: "retention_unprotected", Impact: AtRisk, Page: "operations/old-metadata.md", Strict: true,
	}
	MetadataDiverged = Kind{
		Name: "metadata_diverged", Impact: ClientsFail, Page: "operations/cluster-recovery.md", Strict: true,
	}
	InternalTopicSettings = Kind{
		Name: "internal_topic_settings", Impact: AtRisk, Page: "operations/configuration.md", Strict: true,
	}
	InternalTopicGrown = Kind{
		Name: "internal_topic_grown", Impact: AtRisk, Page: "operations/configuration.md", Strict: true,
	}
)
