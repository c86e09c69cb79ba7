package groupcoord

import (
	"fmt"
	"log/slog"
	"sync"
	"time"

	"gregor/broker/internal/coordinator/groupcoord/group"
	"gregor/broker/internal/coordinator/shrinkmap"
	"gregor/broker/internal/core/api"
	"gregor/wire"
)

// A tool resets offsets with the same request that a consumer without membership commits with, so the log has to go by
// the effect. Such a commit counts as a reset if it moves an offset back, or changes one of a group that has had
// members. A resetFilter keeps consumers that do either all the time from flooding the log.

const (
	// maxResetLines is how many resets of one series are logged.
	maxResetLines = 10
	// resetPause is the time without resets that ends a series. A rebalance ends it too.
	resetPause = 10 * time.Minute
)

// reset is a commit that is logged once it is durable.
type reset struct {
	logger *slog.Logger
	attrs  []any
}

func (r *reset) log() { r.logger.Info("group offsets reset", r.attrs...) }

// detectReset returns nil unless commit, which m has yet to apply, is a reset that should be logged.
func (c *Coordinator) detectReset(req api.Request, m *machine, commit *group.Commit) *reset {
	if commit.Generation >= 0 {
		return nil
	}
	g := m.summary()
	if g.State != group.Empty.String() {
		return nil
	}
	var changes, rewinds bool
	for _, o := range commit.Offsets {
		old, ok := m.Committed(o.Partition)
		changes = changes || !ok || o.Offset.Offset != old.Offset
		rewinds = rewinds || ok && o.Offset.Offset < old.Offset
	}
	isReset := rewinds || changes && g.ProtocolType != ""
	if !isReset || !c.resets.allow(g.ID, req.Conn, rewinds, time.Now()) {
		return nil
	}
	moves := abbreviate(commit.Offsets, func(o group.PartitionOffset) string {
		if old, ok := m.Committed(o.Partition); ok {
			return fmt.Sprintf("%s from %d to %d", partitionName(o.Partition), old.Offset, o.Offset.Offset)
		}
		return fmt.Sprintf("%s to %d", partitionName(o.Partition), o.Offset.Offset)
	})
	attrs := []any{"group", g.ID, "offsets", len(commit.Offsets), "partitions", moves, req.Sender()}
	return &reset{logger: c.config.Logger, attrs: attrs}
}

// resetFilter remembers the recent resets of each group. The zero value is ready to use.
type resetFilter struct {
	mu      sync.Mutex
	byGroup shrinkmap.Map[string, resetSeries]
}

type resetSeries struct {
	last  time.Time
	conn  uint64 // of the last reset
	lines int
}

// allow notes a reset and reports whether to log it. A connection that keeps moving forward is a consumer's.
func (f *resetFilter) allow(id string, conn *wire.ConnInfo, rewinds bool, now time.Time) bool {
	next := resetSeries{last: now}
	if conn != nil {
		next.conn = conn.ID
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	allowed := true
	if s := f.byGroup.Get(id); now.Sub(s.last) < resetPause {
		next.lines = s.lines
		allowed = s.lines < maxResetLines && (rewinds || s.conn != next.conn)
	}
	if allowed {
		next.lines++
	}
	f.byGroup.Set(id, next)
	return allowed
}

func (f *resetFilter) forget(id string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.byGroup.Delete(id)
}

// prune frees the series that have ended.
func (f *resetFilter) prune(now time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.byGroup.DeleteFunc(func(_ string, s resetSeries) bool { return now.Sub(s.last) >= resetPause })
}
