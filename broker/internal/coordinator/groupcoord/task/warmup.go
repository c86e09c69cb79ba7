package task

import "math"

// Lag returns how many records the member's copy of a task is behind, if it has reported that.
func (m *Member) Lag(id ID) (lag int64, known bool) {
	offset, hasOffset := m.Offsets[id]
	end, hasEnd := m.EndOffsets[id]
	if !hasOffset || !hasEnd || !isPosition(offset) || !isPosition(end) {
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
	return known && lag <= config.AcceptableRecoveryLag
}

// postponeMoves leaves a task with its owner while its destination would have too much to restore, and makes the first
// few such tasks warm-up tasks. Loads stay as they will be after the moves, so that standby tasks move only once.
func (p *plan) postponeMoves(config Config) {
	free := config.WarmupReplicas
	if free <= 0 {
		return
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

// needsWarmup reports whether the task moves to a process that is known to be too far behind. A member that reports no
// offsets could never say that it has caught up, so it gets its tasks at once.
func (t *placement) needsWarmup(config Config) bool {
	if !t.stateful || t.owner == nil || t.owner.process == t.active.process || t.active.Offsets == nil {
		return false
	}
	end, position := t.owner.knownEnd(t.id), int64(0)
	for _, c := range t.copies {
		end = max(end, c.holder.knownEnd(t.id))
		if c.holder.process == t.active.process && isPosition(c.offset) {
			position = max(position, c.offset)
			if c.holder.isCaughtUp(t.id, config) {
				return false
			}
		}
	}
	return end-position > config.AcceptableRecoveryLag && !t.active.isCaughtUp(t.id, config)
}

// knownEnd returns the furthest position in the task's changelogs that the member has reported.
func (m *Member) knownEnd(id ID) (end int64) {
	for _, sum := range [...]int64{m.Offsets[id], m.EndOffsets[id]} {
		if isPosition(sum) {
			end = max(end, sum)
		}
	}
	return end
}
