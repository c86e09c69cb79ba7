package clustersettings

import (
	"strconv"
	"strings"
	"time"

	"gregor/internal/config"
)

// limits holds the values of retentionKeys. A negative number is no limit.
type limits struct {
	retentionMs, retentionBytes   int64
	tombstonesMs, compactionLagMs int64
	offsetsMinutes                int64
	producersMs, transactionsMs   int64
	archiveMs, backupMs           int64
	diskPercent, diskKeepMs       int64 // a percentage of 0 is off
	policy                        config.CleanupPolicy
}

func limitsOf(s *config.Server) limits {
	return limits{
		retentionMs:     s.Defaults.RetentionMs,
		retentionBytes:  s.Defaults.RetentionBytes,
		tombstonesMs:    s.Defaults.DeleteRetentionMs,
		compactionLagMs: s.Defaults.MinCompactionLagMs,
		offsetsMinutes:  int64(s.OffsetsRetention / time.Minute),
		producersMs:     s.ProducerIDExpiration.Milliseconds(),
		transactionsMs:  s.TransactionIDExpiration.Milliseconds(),
		archiveMs:       s.Archive.Retention.Milliseconds(),
		backupMs:        config.BackupRetention.Of(s).Milliseconds(),
		diskPercent:     s.Disk.DeletePercent,
		diskKeepMs:      s.Disk.DeleteKeepMs,
		policy:          s.Defaults.CleanupPolicy,
	}
}

// extend raises the limits to keep all that a broker with the given effective values keeps.
func (l *limits) extend(v values) {
	for key, limit := range map[string]*int64{
		retentionMs: &l.retentionMs, retentionBytes: &l.retentionBytes, tombstonesMs: &l.tombstonesMs,
		compactionLagMs: &l.compactionLagMs, offsetsMinutes: &l.offsetsMinutes, producersMs: &l.producersMs,
		transactionsMs: &l.transactionsMs, archiveMs: &l.archiveMs, backupMs: &l.backupMs, diskKeepMs: &l.diskKeepMs,
	} {
		if n, err := strconv.ParseInt(v[key], 10, 64); err == nil {
			*limit = longer(*limit, n)
		}
	}
	if n, err := strconv.ParseInt(v[diskPercent], 10, 64); err == nil {
		if n == 0 || l.diskPercent != 0 && n > l.diskPercent {
			l.diskPercent = n
		}
	}
	if text, ok := v[cleanupPolicy]; ok {
		other := config.CleanupPolicy{Delete: strings.Contains(text, "delete"), Compact: strings.Contains(text, "compact")}
		if other.Compact != l.policy.Compact {
			l.diskPercent = 0 // the watermark spares compacted topics, which the common policy no longer shows
		}
		l.policy = commonPolicy(l.policy, other)
	}
}

// applyTo returns conf with the limits in place of shorter defaults. A topic's own keys are equal on all brokers.
func (l *limits) applyTo(conf *config.Topic, overrides map[string]string) *config.Topic {
	next, raised := *conf, false
	raise := func(key string, value *int64, limit int64) {
		if _, own := overrides[key]; !own && longer(*value, limit) != *value {
			*value = longer(*value, limit)
			raised = true
		}
	}
	raise("retention.ms", &next.RetentionMs, l.retentionMs)
	raise("retention.bytes", &next.RetentionBytes, l.retentionBytes)
	raise("delete.retention.ms", &next.DeleteRetentionMs, l.tombstonesMs)
	raise("min.compaction.lag.ms", &next.MinCompactionLagMs, l.compactionLagMs)
	if _, own := overrides["cleanup.policy"]; !own {
		next.CleanupPolicy = commonPolicy(next.CleanupPolicy, l.policy)
	}
	if !raised && next.CleanupPolicy == conf.CleanupPolicy {
		return conf
	}
	return new(next)
}

func longer(a, b int64) int64 {
	if a < 0 || b < 0 {
		return -1
	}
	return max(a, b)
}

func commonPolicy(a, b config.CleanupPolicy) config.CleanupPolicy {
	return config.CleanupPolicy{Delete: a.Delete && b.Delete, Compact: a.Compact && b.Compact}
}
