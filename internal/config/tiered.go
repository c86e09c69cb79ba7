package config

import "time"

// The broker's settings of tiered storage.
var (
	RemoteURL = BrokerKey[string]{
		name: "gregor.remote.url", null: true,
		access: Unrelated(),
		doc: "Store for tiered topics: file:///FOLDER or s3://BUCKET/PREFIX?region=REGION. " +
			"All nodes of a cluster need the same store."}
	RemoteSystemEnable = BrokerKey[bool]{
		name: "remote.log.storage.system.enable", def: "false",
		access: Unrelated(),
		doc:    "Whether topics may use tiered storage. It needs a store, and defaults to true with gregor.remote.url."}
	RemoteBackup = BrokerKey[bool]{
		name: "gregor.remote.backup", def: "false",
		access: Unrelated(),
		doc: "Keep a backup in the store, for gregor backup restore; see gregor.backup.scope. " +
			"Defaults to true with gregor.remote.url."}
	RemoteBackupInterval = BrokerKey[time.Duration]{
		name: "gregor.remote.backup.interval.ms", def: "60000", rule: atLeast(100),
		access: Unrelated(),
		doc:    "Milliseconds between backups to the store. Unless it is set, the continuous backup takes 5000."}
	RemoteMetadataPartitions = BrokerKey[int]{
		name: "rlmm.config.remote.log.metadata.topic.num.partitions", def: "50", rule: atLeast(1), hidden: true,
		access: Unrelated(),
		doc:    "Partitions of __remote_log_metadata, when it is created."}
	RemoteCacheBytes = BrokerKey[int64]{
		name: "gregor.remote.cache.bytes", def: "-1", rule: memorySize{},
		access: Unrelated(),
		doc:    "Disk space for records that were read from the store. -1 is a tenth of the disk, and at most 1 GiB."}
	RemotePluginPrefix = BrokerKey[string]{
		name: "remote.log.storage.manager.impl.prefix", def: "rsm.config.",
		access: Unrelated(),
		doc:    "Prefix of the keys of Aiven's plugin, which can name the store instead of gregor.remote.url."}
	RemoteTaskInterval = BrokerKey[time.Duration]{
		name: "remote.log.manager.task.interval.ms", def: "30000", rule: atLeast(1),
		access: Unrelated(),
		doc:    "Milliseconds between checks for segments to copy to the store or to delete from it."}
	RemoteRetryBackoff = BrokerKey[time.Duration]{
		name: "remote.log.manager.task.retry.backoff.ms", def: "500", rule: atLeast(1), hidden: true,
		access: Unrelated(),
		doc:    "Milliseconds before the first retry of a failed copy or deletion."}
	RemoteRetryBackoffMax = BrokerKey[time.Duration]{
		name: "remote.log.manager.task.retry.backoff.max.ms", def: "30000", rule: atLeast(1), hidden: true,
		access: Unrelated(),
		doc:    "Most milliseconds between retries of a failed copy or deletion."}
	RemoteCopierThreads = BrokerKey[int]{
		name: "remote.log.manager.copier.thread.pool.size", def: "10", rule: atLeast(1), dynamic: true,
		access: Unrelated(),
		doc:    "Segments that are copied to the store at once."}
	RemoteExpirationThreads = BrokerKey[int]{
		name: "remote.log.manager.expiration.thread.pool.size", def: "10", rule: atLeast(1), dynamic: true,
		access: Unrelated(),
		doc:    "Partitions whose expired segments are deleted from the store at once."}
	RemoteCopyBytesPerSecond = BrokerKey[int64]{
		name: "remote.log.manager.copy.max.bytes.per.second", def: maxLong, rule: atLeast(1), dynamic: true,
		access: Unrelated(),
		doc:    "Bytes per second that this broker copies to the store."}
	RemoteFetchBytesPerSecond = BrokerKey[int64]{
		name: "remote.log.manager.fetch.max.bytes.per.second", def: maxLong, rule: atLeast(1), dynamic: true,
		access: Unrelated(),
		doc:    "Bytes per second that this broker reads from the store."}
	RemoteReaderThreads = BrokerKey[int]{
		name: "remote.log.reader.threads", def: "10", rule: atLeast(1), dynamic: true,
		access: Unrelated(),
		doc:    "Reads from the store that run at once."}
	RemoteReaderMaxPending = BrokerKey[int]{
		name: "remote.log.reader.max.pending.tasks", def: "100", rule: atLeast(1),
		access: Unrelated(),
		doc:    "Reads from the store that may wait for their turn."}
	RemoteFetchMaxWait = BrokerKey[time.Duration]{
		name: "remote.fetch.max.wait.ms", def: "500", rule: atLeast(1), dynamic: true, typ: Int,
		access: Unrelated(),
		doc:    "Milliseconds that a fetch waits for the store. Loading continues for the consumer's next fetch."}
	RemoteListOffsetsTimeout = BrokerKey[time.Duration]{
		name: "remote.list.offsets.request.timeout.ms", def: "30000", rule: atLeast(1), dynamic: true,
		access: Unrelated(),
		doc:    "Milliseconds that a search by time waits for the store."}
)
