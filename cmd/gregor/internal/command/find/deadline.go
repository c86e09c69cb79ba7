package find

import (
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/cmd/gregor/internal/client/admin"
	changes "gregor/internal/admin"
	"gregor/internal/problem/advice"
)

const (
	policyKey          = "cleanup.policy"
	lagKey             = "max.compaction.lag.ms"
	deleteRetentionKey = "delete.retention.ms"

	// cleanupTime is what compaction and the removal of its old files take once they are due.
	cleanupTime = 10 * time.Minute
	// century is the longest setting that counts as a deadline. The default lag is the largest number.
	century = 100 * 365 * 24 * time.Hour
)

// compaction is what the settings of a topic say about its tombstones.
type compaction struct {
	topic   string
	unknown error // why the settings could not be read
	off     bool
	// The longest times from a tombstone until the earlier values and until the key itself are gone. 0 is no deadline.
	values, key time.Duration
}

func readCompaction(ctx context.Context, s *admin.Session, topic string) compaction {
	all, err := admin.Within(ctx, s, func(ctx context.Context) (map[string]map[string]changes.Setting, error) {
		return changes.DescribeSettings(ctx, s.Transport(), changes.Target{}, kmsg.ConfigResourceTypeTopic,
			[]string{topic}, policyKey, lagKey, deleteRetentionKey)
	})
	if err != nil {
		return compaction{topic: topic, unknown: s.Connection.Explain(err)}
	}
	duration := func(key string) (_ time.Duration, finite bool) {
		ms, err := strconv.ParseInt(all[topic][key].Value, 10, 64)
		return time.Duration(ms) * time.Millisecond, err == nil && ms < century.Milliseconds()/2
	}
	c := compaction{topic: topic, off: !strings.Contains(all[topic][policyKey].Value, "compact")}
	if lag, finite := duration(lagKey); finite && !c.off {
		c.values = lag + cleanupTime
		if retention, finite := duration(deleteRetentionKey); finite {
			c.key = 2*lag + retention + cleanupTime
		}
	}
	return c
}

// deadline returns nil if there is none.
func deadline(tombstone time.Time, wait time.Duration) *time.Time {
	if wait == 0 {
		return nil
	}
	return new(tombstone.Add(wait + time.Second).Truncate(time.Second))
}

// promise says by when something will be gone, or why that cannot be said.
func (c compaction) promise(subject string, by *time.Time) advice.Text {
	switch {
	case by != nil && by.Before(time.Now()):
		return advice.Textf("%s should be gone by now, unless the tombstone was written later than its timestamp says; see %s",
			subject, advice.Command("explain topic", advice.Operand(c.topic)))
	case by != nil:
		return advice.Textf("%s will be gone by %s.", subject, by.Local().Format(time.RFC3339))
	case c.unknown != nil:
		return advice.Textf("%s will be gone only if the topic is compacted, and its settings cannot be read: %v", subject, c.unknown)
	case c.off:
		return advice.Textf("%s will stay until retention or a trim, because the topic is not compacted.", subject)
	case c.values == 0:
		return advice.Textf("%s may stay for ever, until %s sets a deadline: %s",
			subject, lagKey, advice.Command("topic alter", advice.Operand(c.topic), "-c", lagKey+"=1h"))
	}
	return advice.Textf("%s may stay for ever, until %s sets a deadline: %s",
		subject, deleteRetentionKey, advice.Command("topic alter", advice.Operand(c.topic), "-c", deleteRetentionKey+"=1d"))
}
