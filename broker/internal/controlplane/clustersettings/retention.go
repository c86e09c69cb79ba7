package clustersettings

import (
	"time"

	"gregor/internal/config"
)

// retention is the result of a comparison for the code that deletes.
type retention struct {
	known   bool   // enough brokers were compared
	own     limits // of this broker, at the time of the comparison
	longest limits
}

// current returns the latest result. After a change of this broker's limits it is not known until the next comparison:
// the removal of a dynamic default may have uncovered a longer retention on other brokers.
func (c *Comparer) current() retention {
	settings, missing := c.settingsAndMissing()
	own := limitsOf(settings)
	r := retention{known: true, own: own, longest: own}
	if settings.InCluster() {
		r = *c.retention.Load()
		r.known = r.known && r.own == own
	}
	if len(missing) > 0 {
		r.longest.extend(missing)
	}
	return r
}

// Topic returns the configuration by which a topic is cleaned up. Nothing may be deleted unless it is known.
func (c *Comparer) Topic(conf *config.Topic, overrides map[string]string) (longest *config.Topic, known bool) {
	r := c.current()
	if !r.known {
		return conf, false
	}
	return r.longest.applyTo(conf, overrides), true
}

// WithDeleteWatermark returns the broker's settings with the delete watermark that keeps the most. Followers adopt
// their leader's log start, so one broker's watermark deletes on all.
func (c *Comparer) WithDeleteWatermark() *config.Server {
	settings := c.settings()
	disk := settings.Disk
	if disk.DeletePercent == 0 {
		return settings
	}
	disk.DeletePercent = 0
	if r := c.current(); r.known {
		disk.DeletePercent = r.longest.diskPercent
		disk.DeleteKeepMs = r.longest.diskKeepMs
	}
	if disk == settings.Disk {
		return settings
	}
	changed := *settings
	changed.Disk = disk
	return &changed
}

// ProducerExpiryMs returns the longest producer.id.expiration.ms of the last comparison.
func (c *Comparer) ProducerExpiryMs() int64 { return c.current().longest.producersMs }

// KeepsTransactionalID reports whether another broker may still keep an id that has expired on this one.
func (c *Comparer) KeepsTransactionalID(updatedMs int64) bool {
	r := c.current()
	longest := r.longest.transactionsMs
	return !r.known || longest > r.own.transactionsMs && c.earliest().UnixMilli()-updatedMs < longest
}

// BackupRetention returns the longest gregor.backup.retention.ms.
func (c *Comparer) BackupRetention() time.Duration {
	return max(config.BackupRetention.Of(c.settings()), config.Milliseconds(c.current().longest.backupMs))
}

// BackupTime returns the time by which moments expire under BackupRetention.
func (c *Comparer) BackupTime() time.Time { return c.delayed(c.current().known, 0) }

// OffsetsTime returns the time by which committed offsets expire under this broker's own retention.
func (c *Comparer) OffsetsTime() time.Time {
	r := c.current()
	return c.delayed(r.known, (r.longest.offsetsMinutes-r.own.offsetsMinutes)*time.Minute.Milliseconds())
}

// ArchiveTime returns the time by which archived segments expire under this broker's own retention.
func (c *Comparer) ArchiveTime() time.Time {
	r := c.current()
	return c.delayed(r.known && r.longest.archiveMs >= 0, r.longest.archiveMs-r.own.archiveMs)
}

// delayed sets the cluster's time back, which has the effect of a retention that is longer by as much. While nothing
// may expire, it returns the start of 1970, as the cluster's clock does.
func (c *Comparer) delayed(expires bool, ms int64) time.Time {
	now := c.earliest()
	if !expires || ms > now.UnixMilli() {
		return time.UnixMilli(0)
	}
	return now.Add(-config.Milliseconds(ms))
}
