package simulation

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"

	"gregor/internal/config"
	"gregor/internal/protocol/topickey"
)

// The keys that the checks depend on.
const (
	backupRetention = "gregor.backup.retention.ms"
	cleanupPolicy   = "cleanup.policy"
	deliverTo       = topickey.DeliverTo
	deliverAfter    = topickey.DeliverAfterMs
	flushMessages   = "flush.messages"
	minISR          = "min.insync.replicas"
	preallocate     = "preallocate"
	retentionBytes  = "retention.bytes"
	retentionMs     = "retention.ms"
	segmentBytes    = "segment.bytes"
	remoteStorage   = "remote.storage.enable"
	uncleanElection = "unclean.leader.election.enable"
	deletePercent   = "gregor.disk.delete.percent"
	stopPercent     = "gregor.disk.write.stop.percent"
)

const bothPolicies = "compact,delete"

// How often a key is drawn, in percent. A key gets more if it changes what may happen to records, and less if it only
// changes how the work is done.
const (
	always    = 100
	often     = 35
	sometimes = 20
	seldom    = 8
)

// drawnKey is a setting with the values that it is drawn from. They include the edges of its range, as far as a cluster
// with them still keeps the limits of time that the checks set.
type drawnKey struct {
	name    string
	percent int
	values  string // separated by spaces
	// needs, if set, reports whether the key has an effect in a setup.
	needs func(*draw) bool
}

func (k drawnKey) applies(d *draw) bool { return k.needs == nil || k.needs(d) }

func (k drawnKey) value(random *rand.Rand) string { return pick(random, strings.Fields(k.values)) }

func isCluster(d *draw) bool { return d.nodes > 1 }

func hasTwoDirs(d *draw) bool { return d.logDirs > 1 }

func hasBackup(d *draw) bool { return d.backup }

func hasTiering(d *draw) bool { return d.tiering }

func compacts(d *draw) bool { return d.has(compaction) }

func hasApplication(d *draw) bool { return d.has(wholeApplication) }

func hasQueue(d *draw) bool { return d.has(queue) }

func hasDelays(d *draw) bool { return d.has(delays) }

// needsNoRepair and keepsItsNodes are for the keys that switch off the remedy for a fault.
func needsNoRepair(d *draw) bool { return !d.destroys() }

func keepsItsNodes(d *draw) bool { return isCluster(d) && !slices.Contains(d.faults, lostNode) }

// thresholds returns the names that the broker passes to invariants.Threshold.
func thresholds() []string {
	return strings.Fields(`backup-merge backup-rewrite bulk-append coordinator-load copied-fetch delayed-value
		fetch-ahead follower-backlog full-sync group-compaction key-index large-sync loaded-share-fetch
		manifest-rewrite offset-trust producer-snapshot raft-snapshot recovery-bound remote-metadata-pruning
		share-state-pruning small-segment trim-budget`)
}

func (d *draw) drawThresholds(random *rand.Rand) {
	percent := oneOf(random, 0, 20, 50, always)
	for _, name := range thresholds() {
		// The simulated disks have no page cache that would hide a flipped bit from the next reads.
		needed := name == "offset-trust" && slices.Contains(d.faults, "flipped-bit")
		if random.IntN(100) < percent || needed {
			d.small = append(d.small, name)
		}
	}
}

func brokerKeys() []drawnKey {
	return []drawnKey{
		// With their defaults, these would hardly act within a run.
		{"log.retention.check.interval.ms", always, "1000 5000 30000", nil},
		{"log.cleaner.backoff.ms", always, "1000 15000", nil},
		{"remote.log.manager.task.interval.ms", always, "2000 15000", hasTiering},
		{"gregor.disk.delete.keep.ms", always, "0 1000 30000", (*draw).isTight},
		// The default of 50 partitions would be most of the cost of a run.
		{"offsets.topic.num.partitions", always, "1 2", nil},
		{"transaction.state.log.num.partitions", always, "1 2", nil},
		{"share.coordinator.state.topic.num.partitions", always, "1 2", nil},
		{"rlmm.config.remote.log.metadata.topic.num.partitions", always, "1 2", nil},

		{deletePercent, often, "10 60 75 85 95", (*draw).isTight},
		{stopPercent, seldom, "0 80 90 99", (*draw).isTight},
		{"gregor.disk.write.stop.free.bytes", seldom, "-1 65536", (*draw).isTight},
		{"gregor.disk.stall.timeout.ms", seldom, "2000 5000", nil},
		{"gregor.commit.log.bytes", often, "0 1048576 4194304", nil},
		{"gregor.scrub.interval.ms", seldom, "10000 86400000", needsNoRepair},
		{"gregor.scrub.bytes.per.second", seldom, "0 65536", needsNoRepair},
		{"log.initial.task.delay.ms", seldom, "0 5000", nil},
		{"log.flush.offset.checkpoint.interval.ms", seldom, "1000 3600000", nil},
		{"num.recovery.threads.per.data.dir", seldom, "1 8", nil},
		{"fetch.max.bytes", seldom, "1024 65536", nil},
		{"max.incremental.fetch.session.cache.slots", seldom, "0 1 3", nil},
		{"quota.window.num", seldom, "2 30", nil},
		{"quota.window.size.seconds", seldom, "2", nil},
		{"queued.max.request.bytes", seldom, "2097152", nil},

		{"log.cleaner.threads", seldom, "2 4", nil},
		{"log.cleaner.dedupe.buffer.size", often, "4194400", compacts},
		{"log.cleaner.io.buffer.size", often, "1024 16384", compacts},
		{"log.cleaner.io.buffer.load.factor", seldom, "0.1 0.99", compacts},
		{"log.cleaner.io.max.bytes.per.second", often, "300000 1000000", compacts},
		{"replica.alter.log.dirs.io.max.bytes.per.second", often, "500000 5000000", hasTwoDirs},

		{"num.replica.fetchers", seldom, "2 4", isCluster},
		{"replica.fetch.max.bytes", seldom, "1 4096 65536", isCluster},
		{"replica.fetch.response.max.bytes", seldom, "1 65536", isCluster},
		{"replica.fetch.min.bytes", seldom, "4096", isCluster},
		{"replica.fetch.wait.max.ms", seldom, "100 2000", isCluster},
		{"replica.fetch.backoff.ms", seldom, "100 3000", isCluster},
		{"replica.lag.time.max.ms", often, "4000 10000", isCluster},
		{"replica.socket.timeout.ms", seldom, "5000", isCluster},
		{"replica.high.watermark.checkpoint.interval.ms", seldom, "500 3600000", isCluster},
		{"controlled.shutdown.enable", seldom, "false", isCluster},
		{"auto.leader.rebalance.enable", seldom, "false", isCluster},
		{"leader.imbalance.check.interval.seconds", often, "1 20", isCluster},
		{"leader.imbalance.per.broker.percentage", seldom, "0 50", isCluster},
		{"gregor.auto.replace.after.ms", seldom, "-1 10000", keepsItsNodes},
		{"gregor.auto.balance.enable", seldom, "true", isCluster},
		{"gregor.auto.move.max.partitions", seldom, "1", isCluster},
		{"gregor.auto.move.rate", seldom, "1048576", isCluster},
		{"gregor.broker.heartbeat.timeout.ms", seldom, "500", isCluster},
		{"gregor.cluster.election.timeout.ms", seldom, "300 1000", isCluster},
		{"gregor.cluster.session.timeout.ms", seldom, "4000", isCluster},

		{"offsets.topic.segment.bytes", seldom, "1024 16384", nil},
		{"offsets.topic.compression.codec", seldom, "1 2 3 4", nil},
		{"transaction.state.log.segment.bytes", seldom, "1024 16384", nil},
		{"share.coordinator.state.topic.segment.bytes", often, "1024 16384", hasQueue},
		{"share.coordinator.state.topic.compression.codec", seldom, "1 2 3 4", hasQueue},
		{"share.coordinator.snapshot.update.records.per.snapshot", often, "0 3", hasQueue},
		{"group.share.partition.max.record.locks", often, "100 4000", hasQueue},
		{"group.share.record.lock.duration.ms", often, "15000", hasQueue},

		{backupRetention, often, "0 60000", hasBackup},
		{"gregor.remote.backup.interval.ms", often, "1000 30000", hasBackup},
		{"gregor.remote.cache.bytes", often, "1048576", hasTiering},
		{"remote.fetch.max.wait.ms", seldom, "100 2000", hasTiering},
		{"remote.log.manager.copy.max.bytes.per.second", seldom, "500000", hasTiering},
		{"remote.log.manager.copier.thread.pool.size", seldom, "1", hasTiering},
		{"remote.log.reader.threads", seldom, "1", hasTiering},
	}
}

// dynamicKeys returns the broker keys that can change at run time.
func dynamicKeys(keys []drawnKey) []drawnKey {
	return slices.DeleteFunc(keys, func(k drawnKey) bool { return config.IsFixed(k.name) })
}

// topicKeys are those that an operator may also change later.
func topicKeys() []drawnKey {
	return []drawnKey{
		{retentionMs, often, "-1 1000 10000 60000", nil},
		{retentionBytes, often, "0 4096 262144 2097152", nil},
		{segmentBytes, often, "1024 16384 65536 1048576", nil},
		{"segment.ms", often, "1 5000 20000 604800000", nil},
		{uncleanElection, often, "true", isCluster},
		{flushMessages, sometimes, "2 100 9223372036854775807", nil},
		{"flush.ms", seldom, "0 1000", nil},
		{"file.delete.delay.ms", seldom, "0 1000 600000", nil},
		{"segment.index.bytes", seldom, "4 64", nil},
		{"segment.jitter.ms", seldom, "1 4000", nil},
		{"index.interval.bytes", seldom, "0 1 1048576", nil},
		{preallocate, seldom, "true", isNeverRestored},
		{"compression.type", seldom, "uncompressed gzip snappy lz4 zstd", nil},
		{topickey.KeyIndex, seldom, "true", nil},
		{topickey.BackupEnable, seldom, "false", mayLackBackup},
		{"delete.retention.ms", often, "0 1000 30000", compacts},
		{"min.cleanable.dirty.ratio", often, "0 0.01 0.99", compacts},
		{"min.compaction.lag.ms", seldom, "1 20000", compacts},
		{"max.compaction.lag.ms", often, "1 30000", compacts},
		{deliverAfter, always, "0 1000 20000", hasDelays},
		{"local.retention.ms", often, "1000 10000", hasTiering},
		{"local.retention.bytes", often, "0 4096", hasTiering},
		{"remote.copy.lag.ms", seldom, "-1 1000", hasTiering},
		{"remote.copy.lag.bytes", seldom, "0 4096", hasTiering},
	}
}

func (d *draw) drawBrokerSettings(random *rand.Rand) {
	d.settings = map[string]string{}
	for _, key := range brokerKeys() {
		if random.IntN(100) < key.percent && key.applies(d) {
			d.settings[key.name] = key.value(random)
		}
	}
	if d.settings["replica.fetch.min.bytes"] != "" {
		// Each commit would wait that long, so a short retention would delete all records before their transaction ends.
		delete(d.settings, "replica.fetch.wait.max.ms")
	}
	if d.has(rackReaders) {
		d.settings["replica.selector.class"] = "org.apache.kafka.common.replica.RackAwareReplicaSelector"
	}
	if d.hasStore() {
		d.settings["gregor.remote.backup"] = fmt.Sprint(d.backup)
	}
}

func (d *draw) drawTopicSettings(random *rand.Rand, name string, replicas int) map[string]string {
	settings := map[string]string{minISR: fmt.Sprint(min(replicas, oneOf(random, 1, 1, 2, 2, 3)))}
	switch {
	case d.has(compaction) && random.IntN(3) > 0:
		settings[cleanupPolicy] = oneOf(random, "compact", bothPolicies)
	case d.tiering && random.IntN(3) > 0:
		settings[remoteStorage] = "true"
	}
	if d.has(delays) && settings[cleanupPolicy] == "" && settings[remoteStorage] == "" {
		settings[deliverTo] = targetOf(name)
	}
	if d.has(appendTimes) {
		settings["message.timestamp.type"] = "LogAppendTime"
	}
	for _, key := range topicKeys() {
		if random.IntN(100) >= key.percent || !key.applies(d) {
			continue
		}
		with := maps.Clone(settings)
		with[key.name] = key.value(random)
		if fitTogether(with) {
			settings = with
		}
	}
	return settings
}

// fitTogether reports whether a topic can be created with settings, of which some limit others.
func fitTogether(settings map[string]string) bool {
	for _, ascending := range [][]string{
		{"min.compaction.lag.ms", "max.compaction.lag.ms"},
		{"remote.copy.lag.ms", "local.retention.ms", retentionMs},
		{"remote.copy.lag.bytes", "local.retention.bytes", retentionBytes},
	} {
		var limits []int64
		for _, key := range ascending {
			if limit := limitIn(settings, key); limit != never {
				limits = append(limits, limit)
			}
		}
		if !slices.IsSorted(limits) {
			return false
		}
	}
	if settings[deliverAfter] != "" && settings[deliverTo] == "" {
		return false
	}
	return settings[remoteStorage] == "" || settings[topickey.KeyIndex] == ""
}
