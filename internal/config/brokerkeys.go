package config

const (
	oneCheckpoint = "all checkpoints are written at log.flush.offset.checkpoint.interval.ms"
	noTxns        = "the transaction coordinator does not need it"
	notTiered     = "gregor's tiered storage has no such setting"
	defaultDir    = "./gregor-data"
	defaultAddr   = "PLAINTEXT://127.0.0.1:9092"
)

func serverKeys() []key {
	return []key{
		{name: "broker.id", typ: Int, def: "-1", rule: atLeast(-1), access: Unrelated(),
			doc: "Id of this broker, unique in its cluster. -1 uses the id in the data directory, or 0 in a new one."},
		{name: "node.id", typ: Int, null: true, rule: atLeast(0), access: Unrelated(), doc: "broker.id as Kafka names it since 3.3."},
		{name: "broker.rack", typ: String, null: true, access: Unrelated(), doc: "Rack of this broker. The replicas of a new partition are spread over the racks."},
		{name: "log.dir", typ: List, def: defaultDir, access: Unrelated(), doc: "Directory for the data, or several. Used when log.dirs is not set."},
		{name: "log.dirs", typ: List, null: true, access: Unrelated(), doc: "Directories for the data, best each on a disk of its own. The order does not matter. A new partition goes to the one with the fewest."},
		{name: "cordoned.log.dirs", typ: List, dynamic: true, access: Unrelated(), doc: "Entries of log.dirs that get no new partitions, or * for all."},
		{name: "metadata.log.dir", typ: String, null: true, access: Unrelated(),
			doc: "Directory for a new gregor-meta.db, and where Apache Kafka's __cluster_metadata is looked for. An existing gregor-meta.db is used where it is, here or in log.dirs."},
		{name: "replica.alter.log.dirs.io.max.bytes.per.second", typ: Long, def: maxLong, rule: atLeast(0), dynamic: true, hidden: true, access: Unrelated(),
			doc: "Bytes per second that a move between log directories may copy."},
		{name: "auto.create.topics.enable", typ: Boolean, def: "true", access: Unrelated(), doc: "Whether a topic is created when a client first asks for it by name."},
		{name: "delete.topic.enable", typ: Boolean, def: "true",
			access: TrueOpens(),
			doc:    "Whether topics can be deleted."},
		{name: "telemetry.max.bytes", typ: Int, def: "1048576", rule: atLeast(1), access: Unrelated(), doc: "Bytes of metrics, compressed, that a client may push at once."},
		{name: "config.providers", typ: List, dynamic: true,
			access: Harmless(),
			doc:    "Names of the providers that resolve ${NAME:PATH:KEY} in the file, the environment and flags. Kafka's environment, file and directory providers are built in."},
		{name: allowUnsupported, typ: Boolean, def: "false",
			access: Harmless(),
			doc:    "Start although settings ask for a custom authorizer, another security plugin or a KRaft cluster. They are then ignored with a warning."},
		{name: "gregor.fast.boot", typ: Boolean, def: "false", access: Unrelated(),
			doc: "Open logs after a crash without checking their ends. Faster, and unsafe after a power cut."},
		{name: "gregor.metrics.listener", typ: String, null: true, rule: hostPort{},
			access: By(Address),
			doc:    "HOST:PORT that serves /metrics and the health checks below /health. Off unless set. Port 0 picks a free port."},
		{name: "gregor.metrics.max.series", typ: Int, def: "200000", rule: atLeast(0), access: Unrelated(),
			doc: "Most series about groups, topics, partitions and pushed client metrics in one scrape."},
		{name: hideMetricNames, typ: Boolean, def: "false", access: Unrelated(),
			doc: "While a listener has TLS or SASL, or there is an authorizer, the metrics listener names no topic or group."},
	}
}

// topicDefaultKeys are those that a new topic takes its shape from.
func topicDefaultKeys() []key {
	return []key{
		{name: "num.partitions", typ: Int, def: "1", rule: atLeast(1), access: Unrelated(), doc: "Default number of partitions of a new topic."},
		{name: "default.replication.factor", typ: Int, def: "1", rule: between{1, 32767}, access: Unrelated(),
			doc: "Default number of replicas of a new topic. A cluster creates no such topic while it has fewer brokers. " +
				"3 with gregor.cluster. On a single broker, larger values count as 1."},
	}
}

func socketKeys() []key {
	return []key{
		{name: "listeners", typ: List, def: defaultAddr, dynamic: true,
			access: Access{Order: Address, Where: KafkaListeners, Fallbacks: []string{"host.name", clusterKey}},
			doc: "Addresses to listen on, as NAME://HOST:PORT. Kafka listens on every address unless told otherwise; here the default is this machine only, " +
				defaultAddr + ". A listener on 127.0.0.1 also accepts on ::1. PLAINTEXT://:9092 listens on every address. Port 0 takes a free port."},
		{name: "advertised.listeners", typ: List, null: true, dynamic: true,
			access: By(Contributes),
			doc:    "Addresses that clients are told to connect to. Unless set, each client is told the address that it came in on."},
		{name: "listener.security.protocol.map", typ: String, dynamic: true, def: "PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL",
			access: By(Contributes),
			doc:    "Security protocol of each listener name: PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL. That of an open listener cannot change."},
		{name: "inter.broker.listener.name", typ: String, null: true,
			access: Harmless(),
			doc:    "Listener that brokers use to reach each other. Unless set, it is the one named after security.inter.broker.protocol, or else the first."},
		{name: "security.inter.broker.protocol", typ: String, def: "PLAINTEXT",
			access: Harmless(),
			doc:    "Security protocol between brokers, and the name of their listener when inter.broker.listener.name is not set."},
		{name: "socket.request.max.bytes", typ: Int, def: "104857600", rule: atLeast(1), access: Unrelated(), doc: "Largest request in bytes."},
		{name: "queued.max.request.bytes", typ: Long, def: "-1", rule: atLeast(-1), access: Unrelated(),
			doc: "Memory for requests, over all connections. Large requests wait while it is used up. -1 is 256 MiB, " +
				"or less under gregor.memory.limit.bytes."},
		{name: "socket.send.buffer.bytes", typ: Int, def: "102400", rule: atLeast(-1), access: Unrelated(),
			doc: "Send buffer of a connection. A small one uses less CPU; distant consumers may need -1, the system default."},
		{name: "socket.receive.buffer.bytes", typ: Int, def: "-1", rule: atLeast(-1), access: Unrelated(),
			doc: "Size of a connection's receive buffer in bytes; -1, unlike Kafka's 102400, leaves it to the operating system."},
		{name: "connections.max.idle.ms", typ: Long, def: "600000", access: Unrelated(), doc: "Milliseconds after which a connection without traffic is closed; negative is never."},
		{name: "max.connections", typ: Int, def: maxInt, rule: atLeast(1), dynamic: true, access: Unrelated(), doc: "Connections that may be open; more are refused."},
		{name: "max.connections.per.ip", typ: Int, def: maxInt, rule: atLeast(0), dynamic: true, access: Unrelated(), doc: "Connections that may be open from one address."},
		{name: "max.connections.per.ip.overrides", typ: String, def: "", rule: overrides{}, dynamic: true, access: Unrelated(),
			doc: "Connections that may be open from certain addresses or hosts, as HOST:NUMBER,HOST:NUMBER, in place of max.connections.per.ip."},
		{name: "max.connection.creation.rate", typ: Int, def: maxInt, rule: atLeast(0), dynamic: true, access: Unrelated(),
			doc: "New connections per second, measured over quota.window.num samples. Further ones wait."},
		{name: "fetch.max.bytes", typ: Int, def: "57671680", rule: atLeast(1024), access: Unrelated(), doc: "Largest Fetch response, whatever the client asks for."},
		{name: "max.request.partition.size.limit", typ: Int, def: "2000", rule: atLeast(1), access: Unrelated(), doc: "Partitions per page of a DescribeTopicPartitions response."},
		{name: "quota.window.num", typ: Int, def: "11", rule: atLeast(1), access: Unrelated(), doc: "Samples that the use of a quota is measured over."},
		{name: "quota.window.size.seconds", typ: Int, def: "1", rule: atLeast(1), access: Unrelated(), doc: "Length of one quota sample."},
		{name: "controller.quota.window.num", typ: Int, def: "11", rule: atLeast(1), access: Unrelated(),
			doc: "If set, takes the place of quota.window.num for controller mutation quotas."},
		{name: "controller.quota.window.size.seconds", typ: Int, def: "1", rule: atLeast(1), access: Unrelated(),
			doc: "If set, takes the place of quota.window.size.seconds for controller mutation quotas."},
		{name: "quota.producer.default", typ: Long, def: maxLong, rule: atLeast(1), hidden: true, access: Unrelated(),
			doc: "Bytes per second that a client id without a quota may produce, as in Kafka before 3.0."},
		{name: "quota.consumer.default", typ: Long, def: maxLong, rule: atLeast(1), hidden: true, access: Unrelated(),
			doc: "Bytes per second that a client id without a quota may fetch, as in Kafka before 3.0."},
		{name: "max.incremental.fetch.session.cache.slots", typ: Int, def: "1000", rule: atLeast(0), access: Unrelated(), doc: "Fetch sessions (KIP-227) that are kept."},
	}
}

func logKeys() []key {
	return []key{
		{name: "log.flush.interval.ms", typ: Long, null: true, rule: atLeast(0), dynamic: true, access: Unrelated(), doc: "Default of flush.ms."},
		{name: "log.flush.scheduler.interval.ms", typ: Long, def: maxLong, rule: atLeast(0), access: Unrelated(), doc: "Default of log.flush.interval.ms."},
		{name: "log.flush.offset.checkpoint.interval.ms", typ: Int, def: "60000", rule: atLeast(1), access: Unrelated(),
			doc: "Milliseconds between writes of the recovery points. More often makes a start after a crash shorter."},
		{name: "log.flush.start.offset.checkpoint.interval.ms", typ: Int, def: "60000", rule: atLeast(1),
			idle: oneCheckpoint, access: Unrelated(), doc: "Milliseconds between writes of the log start offsets."},
		{name: "replica.high.watermark.checkpoint.interval.ms", typ: Long, def: "5000", rule: atLeast(1), access: Unrelated(),
			doc: "Milliseconds between writes of the high watermarks of replicated partitions."},
		{name: "num.recovery.threads.per.data.dir", typ: Int, def: "2", rule: atLeast(1), dynamic: true, access: Unrelated(),
			doc: "Logs that are opened at a time at the start and flushed at a time at the stop."},
		{name: "producer.id.expiration.ms", typ: Int, def: "86400000", rule: atLeast(1), dynamic: true, access: Unrelated(),
			doc: "Milliseconds after its last write that an idempotent producer's sequence is remembered."},
		{name: "producer.id.expiration.check.interval.ms", typ: Int, def: "600000", rule: atLeast(1), access: Unrelated(),
			doc: "Milliseconds between checks for expired producers."},
	}
}

func rollKeys() []key {
	return []key{
		{name: "log.roll.ms", typ: Long, null: true, rule: atLeast(1), dynamic: true, access: Unrelated(), doc: "Default of segment.ms."},
		{name: "log.roll.hours", typ: Int, def: "168", rule: atLeast(1), access: Unrelated(), doc: "Default of segment.ms in hours, when log.roll.ms is not set."},
		{name: "log.roll.jitter.ms", typ: Long, null: true, rule: atLeast(0), dynamic: true, access: Unrelated(), doc: "Default of segment.jitter.ms."},
		{name: "log.roll.jitter.hours", typ: Int, def: "0", rule: atLeast(0), access: Unrelated(), doc: "Default of segment.jitter.ms in hours, when log.roll.jitter.ms is not set."},
		{name: "log.retention.ms", typ: Long, null: true, rule: retentionTime{}, dynamic: true, access: Unrelated(), doc: "Default of retention.ms. A negative value is no limit; 0 is rejected."},
		{name: "log.retention.minutes", typ: Int, null: true, access: Unrelated(), doc: "Default of retention.ms in minutes, when log.retention.ms is not set."},
		{name: "log.retention.hours", typ: Int, def: "168", access: Unrelated(), doc: "Default of retention.ms in hours, when neither log.retention.ms nor log.retention.minutes is set."},
		{name: "log.initial.task.delay.ms", typ: Long, def: "30000", rule: atLeast(0), hidden: true, access: Unrelated(),
			doc: "Milliseconds from the start to the first periodic retention check. Unless set, a shorter log.retention.check.interval.ms shortens it."},
		{name: "log.retention.check.interval.ms", typ: Long, def: "300000", rule: atLeast(1), access: Unrelated(), doc: "Milliseconds between retention checks."},
	}
}

// cleanerWorkKeys are for the goroutines that compact.
func cleanerWorkKeys() []key {
	return []key{
		{name: "log.cleaner.enable", typ: Boolean, def: "true", access: Unrelated(), doc: "Whether compaction runs."},
		{name: "log.cleaner.threads", typ: Int, def: "1", rule: atLeast(0), dynamic: true, access: Unrelated(), doc: "Logs that are compacted at a time."},
		{name: "log.cleaner.io.max.bytes.per.second", typ: Double, def: "1.7976931348623157E308", dynamic: true, access: Unrelated(),
			doc: "Bytes that compaction may read and write in a second, all threads together."},
		{name: "log.cleaner.dedupe.buffer.size", typ: Long, def: "134217728", dynamic: true, access: Unrelated(),
			doc: "Memory limit of the key indexes of all cleaner threads, at 24 bytes a key. More keys take several rounds."},
		{name: "log.cleaner.io.buffer.size", typ: Int, def: "524288", rule: atLeast(0), dynamic: true, access: Unrelated(),
			doc: "Bytes of memory for reading and writing, all threads together."},
		{name: "log.cleaner.io.buffer.load.factor", typ: Double, def: "0.9", dynamic: true, access: Unrelated(),
			doc: "How full the cleaner's key index may get. A higher value holds more keys but slows lookups."},
		{name: "log.cleaner.backoff.ms", typ: Long, def: "15000", rule: atLeast(0), dynamic: true, access: Unrelated(),
			doc: "Milliseconds that the cleaner sleeps when no log needs compaction."},
	}
}

// internalFactor describes the replication factor of an internal topic.
const internalFactor = " A cluster waits for that many brokers, but on ZooKeeper the default is lowered to the " +
	"number of live brokers. A single broker has one replica."

// internalTopicKeys shape topics that a broker makes for itself. Tools read them from DescribeConfigs.
func internalTopicKeys() []key {
	return []key{
		{name: "offsets.topic.num.partitions", typ: Int, def: "50", rule: atLeast(1), access: Unrelated(), doc: "Partitions of __consumer_offsets."},
		{name: "offsets.topic.replication.factor", typ: Short, def: "3", rule: atLeast(1), access: Unrelated(),
			doc: "Replicas of __consumer_offsets when it is created." + internalFactor},
		{name: "offsets.topic.compression.codec", typ: Int, def: "0", rule: between{0, 4}, access: Unrelated(), doc: "How batches of __consumer_offsets are compressed: 0 not at all, 1 gzip, 2 snappy, 3 lz4, 4 zstd."},
		{name: "offsets.topic.segment.bytes", typ: Int, def: "104857600", rule: atLeast(1), access: Unrelated(), doc: "segment.bytes of __consumer_offsets."},
		{name: "offsets.retention.minutes", typ: Int, def: "10080", rule: atLeast(1), access: Unrelated(),
			doc: "Minutes that the offsets of a group without members are kept. Unless it is set, named groups keep theirs."},
		{name: "offsets.retention.check.interval.ms", typ: Long, def: "600000", rule: atLeast(1), access: Unrelated(), doc: "Milliseconds between checks for expired offsets."},
		{name: "offsets.commit.timeout.ms", typ: Int, def: "5000", rule: atLeast(1), access: Unrelated(), doc: "Milliseconds that a commit may take to become durable on all in-sync replicas."},
		{name: "offset.metadata.max.bytes", typ: Int, def: "4096", rule: atLeast(0), access: Unrelated(), doc: "Largest metadata that goes with a committed offset, in characters."},
		{name: "transaction.state.log.num.partitions", typ: Int, def: "50", rule: atLeast(1), access: Unrelated(), doc: "Partitions of __transaction_state."},
		{name: "transaction.state.log.replication.factor", typ: Short, def: "3", rule: atLeast(1), access: Unrelated(),
			doc: "Replicas of __transaction_state when it is created." + internalFactor},
		{name: "transaction.state.log.min.isr", typ: Int, def: "2", rule: atLeast(1), access: Unrelated(),
			doc: "min.insync.replicas of __transaction_state when it is created, at most its number of replicas."},
		{name: "transaction.state.log.segment.bytes", typ: Int, def: "104857600", rule: atLeast(1), access: Unrelated(), doc: "segment.bytes of __transaction_state."},
	}
}

// groupKeys are for classic consumer groups.
func groupKeys() []key {
	return []key{
		{name: "group.min.session.timeout.ms", typ: Int, def: "6000", access: Unrelated(), doc: "Shortest session timeout that a member of the classic protocol may request."},
		{name: "group.max.session.timeout.ms", typ: Int, def: "1800000", access: Unrelated(), doc: "Longest session timeout that a member of the classic protocol may request."},
		{name: "group.initial.rebalance.delay.ms", typ: Int, def: "3000", access: Unrelated(), doc: "Milliseconds that an empty classic group waits for more members."},
		{name: "group.max.size", typ: Int, def: "2147483647", rule: atLeast(1), access: Unrelated(), doc: "Maximum number of members in a classic group."},
	}
}

// transactionKeys are for transactions.
func transactionKeys() []key {
	return []key{
		{name: "transaction.max.timeout.ms", typ: Int, def: "900000", rule: atLeast(1), access: Unrelated(), doc: "Largest transaction timeout that a producer may ask for, in milliseconds."},
		{name: "transactional.id.expiration.ms", typ: Int, def: "604800000", rule: atLeast(1), access: Unrelated(), doc: "Milliseconds that an unused transactional id is remembered."},
		{name: "transaction.abort.timed.out.transaction.cleanup.interval.ms", typ: Int, def: "10000", rule: atLeast(1), access: Unrelated(),
			doc: "Milliseconds between checks for transactions that have timed out."},
		{name: "transaction.remove.expired.transaction.cleanup.interval.ms", typ: Int, def: "3600000", rule: atLeast(1), access: Unrelated(),
			doc: "Milliseconds between checks for expired transactional ids."},
		{name: "transaction.partition.verification.enable", typ: Boolean, def: "true", dynamic: true, access: Unrelated(),
			doc: "Whether a partition that a producer writes to must be in its transaction. Without it a late write can leave a transaction open for ever."},
		{name: "transaction.two.phase.commit.enable", typ: Boolean, def: "false", access: Unrelated(),
			doc: "Whether producers may have transactions that never time out and that outlive them, for a two-phase commit with other systems (KIP-939). InitProducerId goes up to version 6 then."},
		{name: "add.partitions.to.txn.retry.backoff.max.ms", typ: Int, def: "100", rule: atLeast(0), access: Unrelated(),
			doc: "Milliseconds that a request waits for the previous transaction to complete before the client must retry."},
	}
}

// idleKeys are those that tools look for in DescribeConfigs although nothing depends on them yet.
func idleKeys() []key {
	return []key{
		{name: "inter.broker.protocol.version", typ: String, def: "3.9-IV0", idle: noProtocolPin, access: Unrelated(), doc: "Version of the requests between brokers."},
	}
}
