package activecontroller

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/replication/election"
	"gregor/internal/meta"
)

// Stats describes the controller's work. The counters run from the start of the broker. The gauges are zero unless it
// is the active controller.
type Stats struct {
	// Elections counts the partitions that were given a new leader, including UncleanElections.
	Elections, UncleanElections uint64
	// OfflinePartitions have no leader.
	OfflinePartitions int
	// PreferredImbalance are the partitions that their preferred replica does not lead, except those being reassigned.
	PreferredImbalance int
	// Reassigning are the partitions with a reassignment in progress.
	Reassigning int
}

// Stats returns the current figures. It does no I/O, and accepts a nil Controller.
func (c *Controller) Stats() Stats {
	if c == nil {
		return Stats{}
	}
	s := Stats{Elections: c.elections.Load(), UncleanElections: c.uncleanElections.Load()}
	t, err := c.activeTerm()
	if err != nil {
		return s
	}
	for p := range t.cachedPartitions(t.catalog.All()...) {
		if p.state.Leader == election.NoLeader {
			s.OfflinePartitions++
		}
		if election.Reassigning(p.state) {
			s.Reassigning++
		} else if p.state.Leader != p.state.Replicas[0] {
			s.PreferredImbalance++
		}
	}
	return s
}

// maxLoggedChanges is how many changes of one batch get a line each at INFO. A larger batch gets one for each reason.
const maxLoggedChanges = 20

// record counts and logs decisions that have been written. Every unclean election gets a warning.
func (t *term) record(decisions []decision) {
	level := slog.LevelInfo
	if len(decisions) > maxLoggedChanges {
		level = slog.LevelDebug
		t.logSummary(decisions)
	}
	for i := range decisions {
		d := &decisions[i]
		if d.elected() {
			t.elections.Add(1)
		}
		if d.electedUncleanly() {
			t.uncleanElections.Add(1)
			t.logDecision(slog.LevelWarn, "unclean leader election; records that the new leader lacks are lost", d)
		} else {
			t.logDecision(level, "partition changed", d)
		}
	}
}

// recordUnconfirmed warns of the unclean elections in a write that has failed, but may still take effect. No later
// decision would mention them.
func (t *term) recordUnconfirmed(decisions []decision, err error) {
	if errors.Is(err, meta.ErrBadVersion) || errors.Is(err, controller.ErrNotController) {
		return // the write was rejected
	}
	for i := range decisions {
		if d := &decisions[i]; d.electedUncleanly() {
			t.logDecision(slog.LevelWarn,
				"unclean leader election may have been stored; if so, records that the new leader lacks are lost", d)
		}
	}
}

func (d *decision) electedUncleanly() bool {
	return d.Next.UncleanEpoch > d.before.LeaderEpoch && d.Next.Recovering
}

func (d *decision) elected() bool {
	return d.Next.Leader != d.before.Leader && d.Next.Leader != election.NoLeader
}

func (d *decision) reason() string { return strings.Join(d.reasons, ", ") }

func (t *term) logDecision(level slog.Level, message string, d *decision) {
	if !t.logger.Enabled(context.Background(), level) {
		return
	}
	before, next := &d.before, &d.Next
	attrs := []any{
		"topic", d.Topic.Name, "partition", d.Number, "reason", d.reason(),
		"leader", next.Leader, "leader epoch", next.LeaderEpoch, "isr", next.ISR,
	}
	if next.Leader != before.Leader {
		attrs = append(attrs, "leader before", before.Leader)
	}
	if !slices.Equal(next.ISR, before.ISR) {
		attrs = append(attrs, "isr before", before.ISR)
	}
	if len(next.ELR)+len(before.ELR) > 0 {
		attrs = append(attrs, "elr", next.ELR)
	}
	if d.electedUncleanly() && len(before.ELR) > 0 {
		attrs = append(attrs, "elr before", before.ELR)
	}
	if !slices.Equal(next.Replicas, before.Replicas) {
		attrs = append(attrs, "replicas", next.Replicas, "replicas before", before.Replicas)
	}
	if election.Reassigning(*next) {
		attrs = append(attrs, "adding", next.Adding, "removing", next.Removing)
	}
	t.logger.Log(context.Background(), level, message, attrs...)
}

func (t *term) logSummary(decisions []decision) {
	type summary struct{ partitions, elected, leaderless int }
	byReason := map[string]summary{}
	for i := range decisions {
		d := &decisions[i]
		s := byReason[d.reason()]
		s.partitions++
		if d.elected() {
			s.elected++
		} else if d.Next.Leader == election.NoLeader {
			s.leaderless++
		}
		byReason[d.reason()] = s
	}
	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		s := byReason[reason]
		t.logger.Info("partitions changed",
			"reason", reason, "partitions", s.partitions, "new leaders", s.elected, "without leader", s.leaderless)
	}
}
