package config

import (
	"strings"

	"gregor/broker/internal/core/tierconfig"
)

const (
	remoteEnable     = "remote.log.storage.system.enable"
	remoteURL        = "gregor.remote.url"
	remotePartitions = "rlmm.config.remote.log.metadata.topic.num.partitions"
	remoteBackup     = "gregor.remote.backup"
)

// These have unexported names, so that embedding them exports nothing.
type (
	serverTiering = tierconfig.Slot[tierconfig.Broker]
	topicTiering  = tierconfig.Slot[tierconfig.Topic]
)

func remoteKeys() []key {
	const manager = "remote.log.manager."
	return []key{
		{name: remoteURL, typ: String, null: true,
			doc: "Store for tiered topics: file:///FOLDER or s3://BUCKET/PREFIX?region=REGION. " +
				"All nodes of a cluster need the same store."},
		{name: remoteEnable, typ: Boolean, def: "false",
			doc: "Whether topics may use tiered storage. It needs a store, and defaults to true with gregor.remote.url."},
		{name: remoteBackup, typ: Boolean, def: "false",
			doc: "Also copy the metadata, schemas and group offsets to the store, for gregor restore. " +
				"Defaults to true with gregor.remote.url."},
		{name: "gregor.remote.backup.interval.ms", typ: Long, def: "60000", rule: atLeast(100),
			doc: "Milliseconds between backups to the store."},
		{name: remotePartitions, typ: Int, def: "50", rule: atLeast(1), hidden: true,
			doc: "Partitions of __remote_log_metadata, when it is created."},
		{name: "gregor.remote.cache.bytes", typ: Long, def: "-1", rule: memorySize{},
			doc: "Disk space for records that were read from the store. -1 is a tenth of the disk, and at most 1 GiB."},
		{name: "remote.log.storage.manager.impl.prefix", typ: String, def: pluginPrefix,
			doc: "Prefix of the keys of Aiven's plugin, which can name the store instead of gregor.remote.url."},
		{name: manager + "task.interval.ms", typ: Long, def: "30000", rule: atLeast(1),
			doc: "Milliseconds between checks for segments to copy to the store or to delete from it."},
		{name: manager + "task.retry.backoff.ms", typ: Long, def: "500", rule: atLeast(1), hidden: true,
			doc: "Milliseconds before the first retry of a failed copy or deletion."},
		{name: manager + "task.retry.backoff.max.ms", typ: Long, def: "30000", rule: atLeast(1), hidden: true,
			doc: "Most milliseconds between retries of a failed copy or deletion."},
		{name: manager + "copier.thread.pool.size", typ: Int, def: "10", rule: atLeast(1), dynamic: true,
			doc: "Segments that are copied to the store at once."},
		{name: manager + "expiration.thread.pool.size", typ: Int, def: "10", rule: atLeast(1), dynamic: true,
			doc: "Partitions whose expired segments are deleted from the store at once."},
		{name: manager + "copy.max.bytes.per.second", typ: Long, def: maxLong, rule: atLeast(1), dynamic: true,
			doc: "Bytes per second that this broker copies to the store."},
		{name: manager + "fetch.max.bytes.per.second", typ: Long, def: maxLong, rule: atLeast(1), dynamic: true,
			doc: "Bytes per second that this broker reads from the store."},
		{name: "remote.log.reader.threads", typ: Int, def: "10", rule: atLeast(1), dynamic: true,
			doc: "Reads from the store that run at once."},
		{name: "remote.log.reader.max.pending.tasks", typ: Int, def: "100", rule: atLeast(1),
			doc: "Reads from the store that may wait for their turn."},
		{name: "remote.fetch.max.wait.ms", typ: Int, def: "500", rule: atLeast(1), dynamic: true,
			doc: "Milliseconds that a fetch waits for the store. Loading continues for the consumer's next fetch."},
		{name: "remote.list.offsets.request.timeout.ms", typ: Long, def: "30000", rule: atLeast(1), dynamic: true,
			doc: "Milliseconds that a search by time waits for the store."},
		{name: "log.local.retention.ms", typ: Long, def: "-2", rule: atLeast(-2), dynamic: true,
			doc: "Default of local.retention.ms."},
		{name: "log.local.retention.bytes", typ: Long, def: "-2", rule: atLeast(-2), dynamic: true,
			doc: "Default of local.retention.bytes."},
		{name: "log.remote.copy.lag.ms", typ: Long, def: "0", rule: atLeast(-1), dynamic: true,
			doc: "Default of remote.copy.lag.ms."},
		{name: "log.remote.copy.lag.bytes", typ: Long, def: "-1", rule: atLeast(-1), dynamic: true,
			doc: "Default of remote.copy.lag.bytes."},
	}
}

// remote needs the log directories and the archive.
func (b *builder) remote() {
	const manager = "remote.log.manager."
	s := b.server
	address := s.text(remoteURL)
	for _, implied := range []string{remoteEnable, remoteBackup} {
		if address != "" && !s.given(implied) {
			s.values[implied] = true
		}
	}
	store, enabled := b.remoteStore(address)
	*tierconfig.Of(&s.serverTiering) = tierconfig.Broker{
		Enabled:             enabled,
		Store:               store,
		MetadataPartitions:  int32(s.integer(remotePartitions)),
		Backup:              enabled && s.boolean(remoteBackup),
		BackupInterval:      s.duration("gregor.remote.backup.interval.ms"),
		TaskInterval:        s.duration(manager + "task.interval.ms"),
		RetryBackoff:        s.duration(manager + "task.retry.backoff.ms"),
		RetryBackoffMax:     s.duration(manager + "task.retry.backoff.max.ms"),
		CopierThreads:       int(s.integer(manager + "copier.thread.pool.size")),
		ExpirationThreads:   int(s.integer(manager + "expiration.thread.pool.size")),
		CopyBytesPerSecond:  s.integer(manager + "copy.max.bytes.per.second"),
		FetchBytesPerSecond: s.integer(manager + "fetch.max.bytes.per.second"),
		CacheBytes:          s.integer("gregor.remote.cache.bytes"),
		ReaderThreads:       int(s.integer("remote.log.reader.threads")),
		ReaderMaxPending:    int(s.integer("remote.log.reader.max.pending.tasks")),
		FetchMaxWait:        s.duration("remote.fetch.max.wait.ms"),
		ListOffsetsTimeout:  s.duration("remote.list.offsets.request.timeout.ms"),
	}
	if !enabled && address == "" && s.boolean(remoteBackup) {
		b.fail(remoteBackup, "needs a store; set "+remoteURL)
	}
}

// remoteStore reports false if tiered storage is off. Without gregor.remote.url a problem only turns it off, because
// such a file was written for Apache Kafka, and releases without tiered storage started with it.
func (b *builder) remoteStore(address string) (store tierconfig.Store, enabled bool) {
	var err error
	plugin := pluginSettingsOf(b.server)
	if address != "" {
		store, err = parseRemoteURL(address)
	}
	if err == nil && !b.server.boolean(remoteEnable) {
		for name := range b.server.static.Values {
			if isPluginKey(name) || name == remoteURL && address != "" {
				b.note(name, "has no effect: "+remoteEnable+" is false", false)
			}
		}
		return tierconfig.Store{}, false
	}
	if err == nil {
		err = plugin.complete(&store)
	}
	if err == nil {
		err = checkStore(store, b.server)
	}
	switch {
	case err == nil:
		return store, true
	case address == "":
		b.warn(remoteEnable, "is ignored, and tiered topics are refused: "+err.Error())
	default:
		shown, _, _ := strings.Cut(address, "?") // a wrong URL may hold a secret
		if strings.Contains(address, "@") {
			shown = "[hidden]"
		}
		b.errs = append(b.errs, &ValueError{Key: remoteURL, Value: shown, Origin: b.origin[remoteURL], Problem: err.Error()})
	}
	return tierconfig.Store{}, false
}
