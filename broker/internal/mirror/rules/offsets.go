package rules

// Cap returns how much of an offset that a group has committed at the source can be committed here. It reports false
// if nothing is known to be the same in both logs.
func (reports Reports) Cap(partition int32, source int64) (int64, bool) {
	if partition < 0 || int(partition) >= len(reports) || !verified(reports[partition]) {
		return 0, false
	}
	capped := min(source, reports[partition].HighWatermark)
	return capped, capped >= 0
}

// Replaces reports whether a capped offset takes the place of the one that a group has here.
//
// What a client has committed here only moves forward, because that group may have moved and be restarting. What the
// link has copied moves back if the source's own value has, but not with the high watermark of a new leader.
func Replaces(local int64, copied bool, capped, source int64) bool {
	return capped > local || copied && (source < local || capped == local)
}
