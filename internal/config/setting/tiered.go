package setting

import "time"

const (
	// Tiering reports whether the broker has tiered storage. Unlike RemoteSystemEnable, it implies a valid RemoteStore.
	Tiering Derived[bool] = "tiering"
	// RemoteStore is the store that RemoteURL or the keys of Aiven's plugin name.
	RemoteStore Derived[Store] = "remote store"
)

const unlimited = "9223372036854775807"

// The broker's settings of tiered storage.
var (
	RemoteURL = Broker[string]{
		Name:   "gregor.remote.url",
		Access: Unrelated(),
		Doc: "Store for tiered topics: file:///FOLDER or s3://BUCKET/PREFIX?region=REGION. " +
			"All nodes of a cluster need the same store."}
	RemoteSystemEnable = Broker[bool]{
		Name: "remote.log.storage.system.enable", Default: "false",
		Access: Unrelated(),
		Doc:    "Whether topics may use tiered storage. It needs a store, and defaults to true with gregor.remote.url."}
	RemoteBackup = Broker[bool]{
		Name: "gregor.remote.backup", Default: "false",
		Access: Unrelated(),
		Doc: "Keep a backup in the store, for gregor backup restore; see gregor.backup.scope. " +
			"Defaults to true with gregor.remote.url."}
	RemoteBackupInterval = Broker[time.Duration]{
		Name: "gregor.remote.backup.interval.ms", Default: "60000", Min: 100,
		Access: Unrelated(),
		Doc:    "Milliseconds between backups to the store. Unless it is set, the continuous backup takes 5000."}
	RemoteMetadataPartitions = Broker[int]{
		Name: "rlmm.config.remote.log.metadata.topic.num.partitions", Default: "50", Min: 1, Hidden: true,
		Access: Unrelated(),
		Doc:    "Partitions of __remote_log_metadata, when it is created."}
	RemoteCacheBytes = Broker[int64]{
		Name: "gregor.remote.cache.bytes", Default: "-1", Size: true,
		Access: Unrelated(),
		Doc:    "Disk space for records that were read from the store. -1 is a tenth of the disk, and at most 1 GiB."}
	RemotePluginPrefix = Broker[string]{
		Name: "remote.log.storage.manager.impl.prefix", Default: "rsm.config.",
		Access: Unrelated(),
		Doc:    "Prefix of the keys of Aiven's plugin, which can name the store instead of gregor.remote.url."}
	RemoteTaskInterval = Broker[time.Duration]{
		Name: "remote.log.manager.task.interval.ms", Default: "30000", Min: 1,
		Access: Unrelated(),
		Doc:    "Milliseconds between checks for segments to copy to the store or to delete from it."}
	RemoteRetryBackoff = Broker[time.Duration]{
		Name: "remote.log.manager.task.retry.backoff.ms", Default: "500", Min: 1, Hidden: true,
		Access: Unrelated(),
		Doc:    "Milliseconds before the first retry of a failed copy or deletion."}
	RemoteRetryBackoffMax = Broker[time.Duration]{
		Name: "remote.log.manager.task.retry.backoff.max.ms", Default: "30000", Min: 1, Hidden: true,
		Access: Unrelated(),
		Doc:    "Most milliseconds between retries of a failed copy or deletion."}
	RemoteCopierThreads = Broker[int]{
		Name: "remote.log.manager.copier.thread.pool.size", Default: "10", Min: 1, Dynamic: true,
		Access: Unrelated(),
		Doc:    "Segments that are copied to the store at once."}
	RemoteExpirationThreads = Broker[int]{
		Name: "remote.log.manager.expiration.thread.pool.size", Default: "10", Min: 1, Dynamic: true,
		Access: Unrelated(),
		Doc:    "Partitions whose expired segments are deleted from the store at once."}
	RemoteCopyBytesPerSecond = Broker[int64]{
		Name: "remote.log.manager.copy.max.bytes.per.second", Default: unlimited, Min: 1, Dynamic: true,
		Access: Unrelated(),
		Doc:    "Bytes per second that this broker copies to the store."}
	RemoteFetchBytesPerSecond = Broker[int64]{
		Name: "remote.log.manager.fetch.max.bytes.per.second", Default: unlimited, Min: 1, Dynamic: true,
		Access: Unrelated(),
		Doc:    "Bytes per second that this broker reads from the store."}
	RemoteReaderThreads = Broker[int]{
		Name: "remote.log.reader.threads", Default: "10", Min: 1, Dynamic: true,
		Access: Unrelated(),
		Doc:    "Reads from the store that run at once."}
	RemoteReaderMaxPending = Broker[int]{
		Name: "remote.log.reader.max.pending.tasks", Default: "100", Min: 1,
		Access: Unrelated(),
		Doc:    "Reads from the store that may wait for their turn."}
	RemoteFetchMaxWait = Broker[time.Duration]{
		Name: "remote.fetch.max.wait.ms", Default: "500", Min: 1, Dynamic: true, Int32: true,
		Access: Unrelated(),
		Doc:    "Milliseconds that a fetch waits for the store. Loading continues for the consumer's next fetch."}
	RemoteListOffsetsTimeout = Broker[time.Duration]{
		Name: "remote.list.offsets.request.timeout.ms", Default: "30000", Min: 1, Dynamic: true,
		Access: Unrelated(),
		Doc:    "Milliseconds that a search by time waits for the store."}
	defaultLocalRetentionMs = Broker[int64]{
		Name: "log.local.retention.ms", Default: "-2", Min: -2, Dynamic: true,
		Access: Unrelated(),
		Doc:    "Default of local.retention.ms."}
	defaultLocalRetentionBytes = Broker[int64]{
		Name: "log.local.retention.bytes", Default: "-2", Min: -2, Dynamic: true,
		Access: Unrelated(),
		Doc:    "Default of local.retention.bytes."}
	defaultCopyLagMs = Broker[int64]{
		Name: "log.remote.copy.lag.ms", Default: "0", Min: -1, Dynamic: true,
		Access: Unrelated(),
		Doc:    "Default of remote.copy.lag.ms."}
	defaultCopyLagBytes = Broker[int64]{
		Name: "log.remote.copy.lag.bytes", Default: "-1", Min: -1, Dynamic: true,
		Access: Unrelated(),
		Doc:    "Default of remote.copy.lag.bytes."}
)

// A topic's settings of tiered storage. Of replaces a number that stands for another key with the value of that key.
var (
	// RemoteStorageEnable is also true on a broker without a store, which must not take its segments for the whole log.
	RemoteStorageEnable = Topic[bool]{
		Name: "remote.storage.enable", Default: "false",
		OlderBrokers: OwnRule(), Mirror: Copied, InKafka: Known(),
		Doc: "Copy closed segments to the store of gregor.remote.url, where consumers can still read them."}
	RemoteCopyDisable = Topic[bool]{
		Name: "remote.log.copy.disable", Default: "false",
		OlderBrokers: AnyBroker(), Mirror: CopiedOnRequest, InKafka: Known(),
		Doc: "Stop copying to the store. What is there stays readable until it expires."}
	RemoteDeleteOnDisable = Topic[bool]{
		Name: "remote.log.delete.on.disable", Default: "false",
		OlderBrokers: AnyBroker(), Mirror: NeverCopied, InKafka: Known(),
		Doc: "Allow remote.storage.enable to be turned off, which deletes the topic's records from the store."}
	LocalRetentionMs = Topic[int64]{
		Name: "local.retention.ms", Min: -2, Inherits: "log.local.retention.ms",
		OlderBrokers: AnyBroker(), Mirror: Copied, InKafka: Known(),
		Doc: "Milliseconds that the segments of a tiered topic stay on the local disk; -2 is retention.ms."}
	LocalRetentionBytes = Topic[int64]{
		Name: "local.retention.bytes", Min: -2, Inherits: "log.local.retention.bytes",
		OlderBrokers: AnyBroker(), Mirror: Copied, InKafka: Known(),
		Doc: "Bytes of a tiered partition that stay on the local disk; -2 is retention.bytes."}
	RemoteCopyLagMs = Topic[int64]{
		Name: "remote.copy.lag.ms", Min: -1, Inherits: "log.remote.copy.lag.ms",
		OlderBrokers: AnyBroker(), Mirror: Copied, InKafka: Known(),
		Doc: "Age in milliseconds at which a closed segment is copied; -1 is local.retention.ms."}
	RemoteCopyLagBytes = Topic[int64]{
		Name: "remote.copy.lag.bytes", Min: -1, Inherits: "log.remote.copy.lag.bytes",
		OlderBrokers: AnyBroker(), Mirror: Copied, InKafka: Known(),
		Doc: "Bytes of newer records at which a segment is copied, whatever its age; -1 is local.retention.bytes."}
)
