package config

import (
	"fmt"
	"slices"
)

// This file has the checks across keys. A combination that loses data or cannot work is an error. One that Apache Kafka
// rejects but that works here is a warning, so that existing configurations keep starting.

const (
	kafkaRejects = "Apache Kafka would reject it"
	deletesAll   = "would delete every record"
)

// retentionTime is the rule for the broker's default retention. As in Kafka, every negative value means no limit.
type retentionTime struct{}

func (retentionTime) problem(v any) (string, string) {
	if v == int64(0) {
		return "", "Value " + deletesAll + "; use -1 for no limit"
	}
	return "", ""
}

func (retentionTime) allowed() string { return "-1, or a number of at least 1" }

// retentionTime rejects 0 minutes or hours unless a finer unit overrides it.
func (b *builder) retentionTime() {
	for _, name := range fallbacks("log.retention.ms") {
		if v := b.server.values[name]; v != nil {
			if v == int64(0) {
				b.fail(name, deletesAll+"; use -1 for no limit, or a number of at least 1")
			}
			return
		}
	}
}

// orderedPairs checks keys whose value, if positive, must not be less than that of another key.
func (b *builder) orderedPairs() {
	for _, pair := range []struct{ low, high, result string }{
		{"socket.request.max.bytes", "queued.max.request.bytes", kafkaRejects},
		{"connection.failed.authentication.delay.ms", "connections.max.idle.ms", kafkaRejects},
		{"replica.fetch.wait.max.ms", "replica.socket.timeout.ms", kafkaRejects},
		{"replica.fetch.wait.max.ms", "replica.lag.time.max.ms", kafkaRejects},
		{"group.min.session.timeout.ms", "group.max.session.timeout.ms", "no consumer can join a group"},
	} {
		if low, high := b.server.integer(pair.low), b.server.integer(pair.high); 0 < high && high < low &&
			!slices.Contains(b.fitted, pair.high) {
			b.warn(pair.high, fmt.Sprintf("is less than %s=%d, so %s; raise it", pair.low, low, pair.result))
		}
	}
}

// connections checks that somebody may connect.
func (b *builder) connections() {
	if b.server.MaxConnectionsPerIP < 0 && len(b.server.ConnectionOverrides) == 0 {
		b.fail("max.connections.per.ip", "can be set to zero only if max.connections.per.ip.overrides property is set.")
	}
}

// cleaner checks what Kafka checks of compaction's memory.
func (b *builder) cleaner() {
	c := &b.server.Cleaner
	if c.Threads > 0 && c.DedupeBytes/int64(c.Threads) <= 1<<20 {
		b.fail("log.cleaner.dedupe.buffer.size", "must be more than 1 MiB for each of log.cleaner.threads")
	}
	if c.Threads == 0 {
		b.warn("log.cleaner.threads", "turns compaction off, and "+kafkaRejects+"; set log.cleaner.enable=false instead")
	}
}

func (b *builder) compactionLag() {
	low, high := b.server.integer("log.cleaner.min.compaction.lag.ms"), b.server.integer("log.cleaner.max.compaction.lag.ms")
	if low > high {
		b.fail("log.cleaner.min.compaction.lag.ms", fmt.Sprintf("is greater than log.cleaner.max.compaction.lag.ms, which is %d", high))
	}
}
