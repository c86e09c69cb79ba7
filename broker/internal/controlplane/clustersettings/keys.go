package clustersettings

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/internal/config"
)

const (
	retentionMs      = "log.retention.ms"
	retentionMinutes = "log.retention.minutes"
	retentionHours   = "log.retention.hours"
	retentionBytes   = "log.retention.bytes"
	cleanupPolicy    = "log.cleanup.policy"
	tombstonesMs     = "log.cleaner.delete.retention.ms"
	compactionLagMs  = "log.cleaner.min.compaction.lag.ms"
	offsetsMinutes   = "offsets.retention.minutes"
	producersMs      = "producer.id.expiration.ms"
	transactionsMs   = "transactional.id.expiration.ms"
	archiveMs        = "gregor.archive.retention.ms"
	backupMs         = "gregor.backup.retention.ms"
	diskPercent      = "gregor.disk.delete.percent"
	diskKeepMs       = "gregor.disk.delete.keep.ms"
	authorizer       = "authorizer.class.name"
	allowIfNoACL     = "allow.everyone.if.no.acl.found"
)

// retentionKeys returns the keys that decide what is deleted.
func retentionKeys() []string {
	return []string{
		retentionMs, retentionMinutes, retentionHours, retentionBytes, cleanupPolicy, tombstonesMs, compactionLagMs,
		offsetsMinutes, producersMs, transactionsMs, archiveMs, backupMs, diskPercent, diskKeepMs,
	}
}

// comparedKeys adds the keys that would make a client's result depend on which broker is the leader, the coordinator
// or the controller. Their values are stored and shown, so none may hold a secret.
func comparedKeys() []string {
	return append(retentionKeys(),
		"min.insync.replicas", "unclean.leader.election.enable", "log.flush.interval.messages", "log.cleaner.enable",
		"message.max.bytes", "compression.type", "log.message.timestamp.type",
		"auto.create.topics.enable", "delete.topic.enable", "num.partitions", "default.replication.factor",
		"group.min.session.timeout.ms", "group.max.session.timeout.ms", "transaction.max.timeout.ms",
		authorizer, allowIfNoACL, "gregor.backup.scope",
	)
}

// values holds one broker's settings by key. It lacks the keys that the broker does not have or was not asked for.
type values map[string]string

// staticValues returns what the entries would be without dynamic settings.
func staticValues(entries []config.Entry) values {
	static := values{}
	for _, e := range entries {
		candidates := append([]config.Synonym{{Name: e.Name, Value: e.Value, Source: e.Source}}, e.Synonyms...)
		i := slices.IndexFunc(candidates, func(s config.Synonym) bool {
			return s.Name == e.Name && s.Source != config.SourceDynamicBroker && s.Source != config.SourceDynamicDefault
		})
		static[e.Name] = ""
		if i >= 0 && candidates[i].Value != nil {
			static[e.Name] = *candidates[i].Value
		}
	}
	return static
}

// effective applies dynamic settings, the weakest first. In the result, values that mean the same are equal.
func (v values) effective(dynamic ...map[string]string) values {
	result := values{}
	maps.Copy(result, v)
	for unit, key := range map[time.Duration]string{time.Minute: retentionMinutes, time.Hour: retentionHours} {
		if n, err := strconv.ParseInt(strings.TrimSpace(result[key]), 10, 32); err == nil {
			result[key] = strconv.FormatInt(n*unit.Milliseconds(), 10)
		}
	}
	for _, key := range []string{retentionMinutes, retentionHours} {
		if result[retentionMs] == "" && result[key] != "" {
			result[retentionMs] = result[key]
		}
		delete(result, key)
	}
	for key, value := range result {
		for _, layer := range dynamic {
			if override, ok := layer[key]; ok && !config.IsFixed(key) && config.CheckValue(key, override) == nil {
				value = override
			}
		}
		result[key] = normalize(key, value)
	}
	return result
}

func normalize(key, value string) string {
	value = strings.TrimSpace(value)
	if n, err := strconv.ParseInt(value, 10, 64); err == nil {
		return strconv.FormatInt(max(n, -1), 10) // every negative limit means none
	}
	switch {
	case strings.EqualFold(value, "true"), strings.EqualFold(value, "false"):
		return strings.ToLower(value)
	case key == authorizer && value != "":
		return "set" // all accepted class names mean the same authorizer
	case key == cleanupPolicy:
		policies := strings.Fields(strings.ReplaceAll(value, ",", " "))
		slices.Sort(policies)
		return strings.Join(slices.Compact(policies), ",")
	}
	return value
}
