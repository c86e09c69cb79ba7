package setting

// BrokerKeys lists every Broker.
var BrokerKeys = [...]Declaration{
	&Profiling, &ConsoleBasePath, &DevMode, &TemporaryData,
	&ApplyFile, &ApplyTopics,
	&MirrorAWSCredentials,
	&StreamsMaxSize,
	&AdvertiseLocalhost, &DiskCapacity, &ResetPassword, &GiveUp,
	&BackupScope, &BackupRetention, &RestoreIfEmpty,
	&RemoteURL, &RemoteSystemEnable, &RemoteBackup, &RemoteBackupInterval, &RemoteMetadataPartitions,
	&RemoteCacheBytes, &RemotePluginPrefix, &RemoteTaskInterval, &RemoteRetryBackoff, &RemoteRetryBackoffMax,
	&RemoteCopierThreads, &RemoteExpirationThreads, &RemoteCopyBytesPerSecond, &RemoteFetchBytesPerSecond,
	&RemoteReaderThreads, &RemoteReaderMaxPending, &RemoteFetchMaxWait, &RemoteListOffsetsTimeout,
	&defaultLocalRetentionMs, &defaultLocalRetentionBytes, &defaultCopyLagMs, &defaultCopyLagBytes,
}

// TopicKeys lists every Topic.
var TopicKeys = [...]Declaration{
	&MirrorOrigins,
	&BackupEnable,
	&RemoteStorageEnable, &RemoteCopyDisable, &RemoteDeleteOnDisable, &LocalRetentionMs, &LocalRetentionBytes,
	&RemoteCopyLagMs, &RemoteCopyLagBytes,
	&KeySubjectStrategy, &ValueSubjectStrategy,
	&MirrorForks,
}

// GroupKeys lists every Group.
var GroupKeys = [...]Declaration{
	&StreamsStandbyReplicas, &StreamsWarmupReplicas, &StreamsRecoveryLag, &StreamsTaskOffsetInterval,
	&StreamsInitialDelay, &StreamsRackAwareTags,
}
