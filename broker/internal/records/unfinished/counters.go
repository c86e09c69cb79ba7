package unfinished

import (
	"cmp"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"gregor/broker/internal/core/loglimit"
	"gregor/broker/internal/replication/replica"
)

// Reason says why a group will never finish some records. It is a label of a metric.
type Reason string

const (
	// Deleted records were removed by retention or a trim.
	Deleted Reason = "deleted"
	// BeforeStart records come before the offset at which a share group began to read.
	BeforeStart Reason = "before_start"
	// GivenUp records were rejected or reached the delivery limit, and have no dead letter.
	GivenUp Reason = "given_up"
	// Compacted records were removed by compaction. Those of a batch that still exists are not counted.
	Compacted Reason = "compacted"
	// Missing offsets are a gap in a topic that is not compacted, such as an accepted loss.
	Missing Reason = "missing"
	// TopicDeleted records were unfinished when their topic was deleted.
	TopicDeleted Reason = "topic_deleted"
	// GroupDeleted records were unfinished when their share group, or its offsets, were deleted.
	GroupDeleted Reason = "group_deleted"
	// Reset records were passed over by a reset of a share group's offsets.
	Reset Reason = "reset"
	// DeadLetterDeleted records were removed from a dead-letter topic that names no groups. They belong to no group.
	DeadLetterDeleted Reason = "dead_letter_deleted"
)

func (r Reason) message() string {
	switch r {
	case BeforeStart:
		return "a share group starts after records that it never received; " +
			"to deliver every job, use gregor queue create and share.auto.offset.reset=earliest"
	case GivenUp:
		return "a share group has given up records without dead letters; " +
			"to keep such records, set its errors.deadletterqueue.topic.name"
	case Compacted:
		return "a share group reads a compacted topic, and does not receive the records that compaction removes first; " +
			"to deliver every job, set cleanup.policy=delete"
	case Missing:
		return "a share group has passed offsets that the log does not have, as after an accepted loss; " +
			"produce these jobs again if they are needed"
	case TopicDeleted:
		return "a topic was deleted before a group had finished its records"
	case GroupDeleted:
		return "a share group or its offsets were deleted before it had finished its records"
	case Reset:
		return "a share group was reset past records that it had not finished; " +
			"to deliver them, reset it to first_offset before retention deletes them"
	case DeadLetterDeleted:
		return "dead letters were deleted that may not have been replayed; " +
			"to keep them until then, run gregor queue create for their queue"
	}
	return "records were deleted before a group had finished them; " +
		"retention waits only for the topic's gregor.retention.groups, and a trim waits for none; " +
		"to make retention wait for the group of a queue, run gregor queue create again"
}

// maxCounters bounds the memory, since clients choose the names of groups.
const maxCounters = 10_000

// Count is how many records a group has lost in a topic. It counts offsets, which
// include transaction markers and aborted records that the group had not reached.
type Count struct {
	Group, Topic string
	Reason       Reason
	Records      int64
}

// Counters count and log the records that groups have lost on this broker. They are safe for concurrent use.
type Counters struct {
	logger *slog.Logger
	locks  lockHistory

	mu       sync.Mutex
	counters map[counterKey]*counter
}

type counterKey struct {
	group, topic string
	reason       Reason
}

type counter struct {
	records int64
	changed time.Time
	log     loglimit.Limiter
}

// NewCounters returns Counters that have counted nothing.
func NewCounters(logger *slog.Logger) *Counters {
	return &Counters{logger: logger, counters: map[counterKey]*counter{}}
}

// Add notes that a group has lost records of p, from the offset first on. It does nothing unless records is positive.
func (l *Counters) Add(group string, p *replica.Partition, reason Reason, first, records int64) {
	if records <= 0 {
		return
	}
	total, limiter := l.count(counterKey{group, p.Topic.Name, reason}, records)
	// Every request can give records up or pass compacted ones. The other reasons are rare, so each gets its line.
	if reason != GivenUp && reason != Compacted || limiter.Allow() {
		l.logger.Warn(reason.message(), "group", group, "topic", p.Topic.Name, "partition", p.Index,
			"first_offset", first, "records", records, "total", total)
	}
}

// maxGroupLines limits the groups that get a log line for one deletion.
const maxGroupLines = 3

// Unread is what one group has lost in a deletion: Records offsets, from First on.
type Unread struct {
	Group          string
	First, Records int64
}

// AddDeleted is Add for all groups that one deletion from p has hit, the most important first. One line stands for all
// but the first few, because abandoned groups can be thousands, and every deletion hits each of them.
func (l *Counters) AddDeleted(p *replica.Partition, groups []Unread) {
	named := min(len(groups), maxGroupLines)
	for _, g := range groups[:named] {
		l.Add(g.Group, p, Deleted, g.First, g.Records)
	}
	var most int64
	for _, g := range groups[named:] {
		l.count(counterKey{g.Group, p.Topic.Name, Deleted}, g.Records)
		most = max(most, g.Records)
	}
	if len(groups) > named {
		l.logger.Warn("more groups had not finished the deleted records; "+
			"gregor health names them, and gregor group delete removes those that nobody needs",
			"topic", p.Topic.Name, "partition", p.Index, "groups", len(groups)-named, "most_records", most)
	}
}

// deletionShownFor is how long the loss from the deletion of a group or topic is listed at least, so that monitoring
// sees it.
const deletionShownFor = time.Hour

// Groups returns the groups that have losses, sorted.
func (l *Counters) Groups() (groups []string) {
	l.mu.Lock()
	for key := range l.counters {
		if key.group != "" {
			groups = append(groups, key.group)
		}
	}
	l.mu.Unlock()
	slices.Sort(groups)
	return slices.Compact(groups)
}

// Forget drops the losses for which gone reports that the group no longer exists. gone must not block.
func (l *Counters) Forget(gone func(group, topic string) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.counters, func(key counterKey, c *counter) bool {
		if (key.reason == GroupDeleted || key.reason == TopicDeleted) && time.Since(c.changed) < deletionShownFor {
			return false
		}
		return gone(key.group, key.topic)
	})
}

// WarnOfCompaction notes that a share group reads a compacted topic. All then lists it, even with no records.
func (l *Counters) WarnOfCompaction(group string, p *replica.Partition) {
	if _, limiter := l.count(counterKey{group, p.Topic.Name, Compacted}, 0); limiter.Allow() {
		l.logger.Warn(Compacted.message(), "group", group, "topic", p.Topic.Name)
	}
}

func (l *Counters) count(key counterKey, records int64) (total int64, limiter *loglimit.Limiter) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.counters[key] == nil && len(l.counters) >= maxCounters {
		key = counterKey{reason: key.reason}
	}
	c := l.counters[key]
	if c == nil {
		c = new(counter)
		l.counters[key] = c
	}
	c.records += records
	c.changed = time.Now()
	return c.records, &c.log
}

// All returns the losses since the broker started that are not forgotten, sorted by group, topic and reason.
func (l *Counters) All() []Count {
	l.mu.Lock()
	all := make([]Count, 0, len(l.counters))
	for key, c := range l.counters {
		all = append(all, Count{key.group, key.topic, key.reason, c.records})
	}
	l.mu.Unlock()
	slices.SortFunc(all, func(a, b Count) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Reason, b.Reason))
	})
	return all
}
