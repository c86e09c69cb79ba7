package task

import "math"

// Lag returns how many records the member's copy of a task is behind, if it has reported that.
func (m *Member) Lag(id ID) (lag int64, known bool) {
	offset, end := m.Offsets[id], m.reportedEnd(id) // a copy without a position has restored nothing
	if end < 0 || !isPosition(offset) {
		return 0, false
	}
	return max(end-offset, 0), true
}

// isPosition is false for the values by which a client says that it does not know a sum.
func isPosition(sum int64) bool { return sum >= 0 && sum < math.MaxInt64 }

// HasWarmedUp reports whether the member can take over one of its warm-up tasks. The next [Assign] ends that warm-up.
func (m *Member) HasWarmedUp(config Config) bool {
	for id := range m.Tasks.Warmup.All() {
		if m.isCaughtUp(id, config) {
			return true
		}
	}
	return false
}

func (m *Member) isCaughtUp(id ID, config Config) bool {
	lag, known := m.Lag(id)
	return known && lag <= config.AcceptableRecoveryLag || m.Unmeasured.Has(id)
}

// postponeMoves leaves a task with its owner while its destination would have too much to restore, and makes the first
// few such tasks warm-up tasks. Loads stay as they will be after the moves, so that standby tasks move only once.
func (p *plan) postponeMoves(config Config) {
	free := config.WarmupReplicas
	if free <= 0 {
		return
	}
	for _, t := range p.byPartition {
		if t.owner == nil {
			t.owner = t.standIn()
		}
	}
	for _, warming := range [...]bool{true, false} {
		for _, t := range p.byPartition {
			if t.wasWarming() != warming || !t.needsWarmup(config) {
				continue
			}
			if free > 0 {
				t.warmup = t.active
				free--
			}
			t.active = t.owner
		}
	}
}

// standIn returns the standby that can run a task without an owner, beyond its share, while the destination warms up.
// It returns nil if there is none, or if the destination has a standby itself.
func (t *placement) standIn() (best *thread) {
	for _, c := range t.copies {
		switch {
		case c.role != standbyCopy:
		case c.holder.process == t.active.process:
			return nil
		case best == nil:
			best = c.holder
		}
	}
	return best
}

// needsWarmup reports whether the task moves to a process that is too far behind. A member that reports no offsets
// could never say that it has caught up, so it gets its tasks at once.
func (t *placement) needsWarmup(config Config) bool {
	to := t.active
	if !t.stateful || t.owner == nil || t.owner.process == to.process || to.Offsets == nil || to.isCaughtUp(t.id, config) {
		return false
	}
	end, position := t.owner.reportedEnd(t.id), int64(0)
	for _, c := range t.copies {
		end = max(end, c.holder.reportedEnd(t.id))
		if c.holder.process != to.process {
			continue
		}
		if lag, known := c.holder.Lag(t.id); known {
			return lag > config.AcceptableRecoveryLag
		}
		if isPosition(c.offset) {
			position = max(position, c.offset)
		}
	}
	if end < 0 && config.Processed != nil {
		end = max(config.Processed(t.id), 0)
	}
	return end-position > config.AcceptableRecoveryLag
}

// reportedEnd returns the end of the task's changelogs, or -1 if the member does not know it.
func (m *Member) reportedEnd(id ID) int64 {
	if end, ok := m.EndOffsets[id]; ok && isPosition(end) {
		return end
	}
	return -1
}
