package groupcoord

import (
	"context"
	"maps"
	"slices"
	"time"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/groupcoord/grouprecord"
	"gregor/broker/internal/core/jobs"
)

// The retention of a group's offsets starts when the group becomes empty. The record of a classic group has a field for
// that time, but Kafka's records of consumer and streams groups have none. Their epoch rises when the last member goes,
// so the timestamp of the epoch's record serves instead. Kafka and every release write it, and the log cleaner and
// shard.rewrite keep it. Whatever else copies the record can only make it later, which keeps the offsets for longer.

// isEpochRecord reports whether r stores the epoch of a consumer or streams group.
func isEpochRecord(r group.Record) bool {
	if r.Value == nil || len(r.Key) < 2 {
		return false
	}
	t := keyType(r.Key)
	return t == grouprecord.ConsumerGroupType || t == grouprecord.StreamsGroupType
}

// runExpiry expires offsets until ctx ends.
func (c *Coordinator) runExpiry(ctx context.Context) {
	job := c.config.Jobs.Job(jobs.Spec{Symptom: "the offsets of groups do not expire", Fix: jobs.FixDisk})
	job.Run(ctx, jobs.Every(c.config.Settings.OffsetsRetentionCheck), func(ctx context.Context) error {
		c.expire(ctx)
		return nil
	})
}

func (c *Coordinator) expire(ctx context.Context) {
	c.resets.prune(time.Now())
	var dormant []dormantGroup
	for _, p := range c.Shards() {
		if p.Err() != nil {
			continue
		}
		for _, s := range p.Slots() {
			s.Event(func(m *machine, at group.Instant) group.Effects {
				effects := m.expire(at)
				if g := m.asDormant(s); len(g.positions) > 0 {
					dormant = append(dormant, g)
				} else {
					m.forgetAt = 0
				}
				return effects
			})
		}
	}
	c.boundDormant(ctx, dormant)
}

// warningTime returns for how long health warns before offsets expire.
func (c *Coordinator) warningTime() time.Duration { return c.limits.Retention / 5 }

func (m *machine) expire(at group.Instant) group.Effects {
	m.noteSubscriptions(at)
	at.Wall = m.shard.c.config.Earliest().UnixMilli()
	retention := m.shard.c.limits.Retention.Milliseconds()
	maps.DeleteFunc(m.subscribedAt, func(_ string, seen int64) bool { return at.Wall >= seen+retention })
	forget := m.forgetAt != 0 && at.Wall >= m.forgetAt
	return m.Expire(at, func(p group.Partition) bool {
		return m.isReleased(p.Topic, at.Wall) && (forget || !m.outlasts(p))
	})
}

// isReleased reports whether neither a topic nor a recent subscriber needs the group's offsets in it.
func (m *machine) isReleased(topic string, now int64) bool {
	waits, known := m.topicWaits(topic)
	return known && !waits && now >= m.graceEnd(topic)
}

// noteSubscriptions remembers which topics have a subscriber. A group does not become empty when only the subscribers
// of one topic restart, so nothing that is stored tells that from a topic that the group has left for good.
func (m *machine) noteSubscriptions(at group.Instant) {
	if m.summary().Members == 0 {
		return
	}
	g, ok := m.modern.(committingGroup)
	for topic := range m.AllTopics {
		if (ok && g.Subscribed(topic)) || (m.classic != nil && m.classic.Subscribed(topic)) {
			if m.subscribedAt == nil {
				m.subscribedAt = make(map[string]int64)
			}
			m.subscribedAt[topic] = at.Wall
		}
	}
}

// graceEnd returns when a full retention has passed since a topic was last seen with a subscriber. It returns 0
// for an empty group, whose own retention covers the topic.
func (m *machine) graceEnd(topic string) int64 {
	seen, ok := m.subscribedAt[topic]
	if !ok || m.summary().Members == 0 {
		return 0
	}
	return seen + m.shard.c.limits.Retention.Milliseconds()
}

// topicWaits reports whether a topic names the group in gregor.retention.groups, and whether this broker can tell.
func (m *machine) topicWaits(topic string) (waits, known bool) {
	catalog := m.shard.c.config.Catalog
	t := catalog.ByName(topic)
	if t == nil {
		// A broker can become a leader before it is told of all topics.
		return false, len(m.shard.Partition.Topic.Announced()) > 0 && !catalog.MayLackTopics()
	}
	conf := t.Config()
	return slices.Contains(conf.RetentionGroups, m.ID()), !t.CleanupHeld(conf)
}

// Expiry is the end of an offset's retention.
type Expiry struct {
	Offset int64
	At     time.Time
	// Waived says that the offset stays all the same, because its topic waits for the group.
	Waived bool
}

// Expiries returns the offsets that are in the last fifth of their retention, or beyond it. It leaves out those
// that become dormant, until they have to make room.
func (v View) Expiries() (near map[group.Partition]Expiry) {
	m, c := v.m, v.m.shard.c
	earliest := c.config.Earliest()
	horizon := earliest.Add(c.warningTime()).UnixMilli()
	// Offsets expire by a clock that is behind if another broker has a longer retention.
	delay := c.config.Now().Sub(earliest).Round(time.Second)
	for p, end := range m.AllExpiries {
		end = max(end, m.graceEnd(p.Topic))
		o, visible := m.Committed(p)
		if !visible || end > horizon {
			continue
		}
		// A client can ask for a retention that is shorter than the broker's fifth.
		if o.Expires >= 0 && earliest.UnixMilli() < end-(end-o.Committed)/5 {
			continue
		}
		waits, known := m.topicWaits(p.Topic)
		if !known {
			continue
		}
		if !waits && m.outlasts(p) {
			if m.forgetAt == 0 {
				continue
			}
			end = max(end, m.forgetAt)
		}
		if near == nil {
			near = make(map[group.Partition]Expiry)
		}
		near[p] = Expiry{Offset: o.Offset, At: time.UnixMilli(end).Add(delay), Waived: waits}
	}
	return near
}
