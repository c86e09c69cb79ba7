package config

import (
	"math"
	"strconv"
	"strings"
	"time"
)

// Membership holds the timing of a consumer group or a share group.
type Membership struct {
	SessionTimeout    time.Duration
	HeartbeatInterval time.Duration // less than SessionTimeout
	// AssignmentInterval is the shortest time between two computations of the group's assignment.
	AssignmentInterval time.Duration
}

// ConsumerGroup is the effective configuration of one group of the consumer protocol.
type ConsumerGroup struct {
	Membership
	ConsumerGroups
}

// ShareGroup is the effective configuration of one share group.
type ShareGroup struct {
	Membership
	ShareGroups

	LockDuration   time.Duration
	DeliveryLimit  int16
	MaxRecordLocks int32 // in each partition
	ReadCommitted  bool
	AllowRenew     bool
	Reset          OffsetReset

	// DeadLetterTopic is empty if the group has none.
	DeadLetterTopic string
	// CopyDeadLetters reports whether a dead letter has the key and the value of its record.
	CopyDeadLetters bool
}

// OffsetReset is share.auto.offset.reset: where a share group starts in a partition.
type OffsetReset struct {
	Strategy ResetStrategy
	// Duration is how far ResetByDuration goes back from the present.
	Duration time.Duration
}

// ResetStrategy is the kind of an OffsetReset.
type ResetStrategy int8

// The strategies of share.auto.offset.reset.
const (
	ResetLatest ResetStrategy = iota
	ResetEarliest
	ResetByDuration
)

// ConsumerGroup returns the configuration of a consumer group with the given keys of its own. The broker's limits may
// have changed since they were stored, so a value outside them is clamped. An invalid one is ignored.
func (s *Server) ConsumerGroup(own map[string]string) ConsumerGroup {
	return ConsumerGroup{Membership: groupReader{s, own}.membership("consumer"), ConsumerGroups: s.ConsumerGroups}
}

// ShareGroup is like ConsumerGroup for a share group.
func (s *Server) ShareGroup(own map[string]string) ShareGroup {
	r := groupReader{s, own}
	return ShareGroup{
		Membership:      r.membership("share"),
		ShareGroups:     s.ShareGroups,
		LockDuration:    Milliseconds(r.limited("share.record.lock.duration.ms")),
		DeliveryLimit:   int16(r.limited("share.delivery.count.limit")),
		MaxRecordLocks:  int32(r.limited("share.partition.max.record.locks")),
		ReadCommitted:   r.value("share.isolation.level") == "read_committed",
		AllowRenew:      r.value("share.renew.acknowledge.enable") == true,
		Reset:           parseOffsetReset(format(r.value("share.auto.offset.reset"))),
		DeadLetterTopic: format(r.value("errors.deadletterqueue.topic.name")),
		CopyDeadLetters: r.value("errors.deadletterqueue.copy.record.enable") == true,
	}
}

// groupReader gives typed access to a group's effective values.
type groupReader struct {
	server *Server
	own    map[string]string
}

func (r groupReader) value(name string) any {
	return r.server.topicValue(groupCatalog().byName[name], r.own)
}

// limited returns a number, which is clamped to the broker's limits if the group sets it.
func (r groupReader) limited(name string) int64 {
	n, _ := r.value(name).(int64)
	if _, isOwn := r.own[name]; !isOwn {
		return n
	}
	low, high := r.server.groupLimits(name)
	return min(max(n, low), high)
}

// groupLimits returns the range in which a group may set a key. Some keys have a limit on only one side, or none.
func (s *Server) groupLimits(name string) (low, high int64) {
	low, high = math.MinInt64, math.MaxInt64
	least, most := limitKeys(name)
	if brokerCatalog().byName[least] != nil {
		low = s.integer(least)
	}
	if brokerCatalog().byName[most] != nil {
		high = s.integer(most)
	}
	return low, high
}

// limitKeys returns the names that the broker's limits for a key of a group have.
func limitKeys(name string) (least, most string) {
	kind, rest, _ := strings.Cut(name, ".")
	rest = strings.TrimPrefix(rest, "num.")
	return "group." + kind + ".min." + rest, "group." + kind + ".max." + rest
}

func (r groupReader) membership(kind string) Membership {
	session, heartbeat := r.limited(kind+".session.timeout.ms"), r.limited(kind+".heartbeat.interval.ms")
	if heartbeat >= session {
		heartbeat = session / 3 // members would be removed between their heartbeats
	}
	return Membership{
		SessionTimeout:     Milliseconds(session),
		HeartbeatInterval:  Milliseconds(heartbeat),
		AssignmentInterval: Milliseconds(r.limited(kind + ".assignment.interval.ms")),
	}
}

// parseOffsetReset reads a valid value of share.auto.offset.reset.
func parseOffsetReset(text string) OffsetReset {
	if text == "earliest" {
		return OffsetReset{Strategy: ResetEarliest}
	}
	parts := isoDuration.FindStringSubmatch(strings.TrimPrefix(text, "by_duration:"))
	if parts == nil {
		return OffsetReset{Strategy: ResetLatest}
	}
	var total float64
	for i, unit := range []time.Duration{24 * time.Hour, time.Hour, time.Minute, time.Second} {
		n, _ := strconv.ParseFloat(strings.ReplaceAll(parts[i+1], ",", "."), 64) // 0 for a missing part
		total += n * float64(unit/time.Millisecond)
	}
	return OffsetReset{Strategy: ResetByDuration, Duration: Milliseconds(int64(min(math.Round(total), 1<<62)))}
}
