package leader

import (
	"slices"

	"gregor/broker/internal/tiered/plan"
	"gregor/broker/internal/tiered/segments"
	"gregor/internal/invariants"
)

// The functions in this file run only behind invariants.Enabled.

// assertObsolete precedes the record that gives a segment up. Session.changing is held.
func (s *Session) assertObsolete(state *plan.State, segment segments.Segment) {
	remote := state.Remote
	if state.OnlyCopy(segment) {
		invariants.Failf("%s gives up the only copy of the offsets %d to %d",
			remote.Partition, segment.Start, segment.End)
	}
	if segment.State != segments.CopyFinished || remote.Deleted || segment.End < state.Start {
		return
	}
	purged := state.Purge && state.Start == state.LocalStart
	diverged := slices.ContainsFunc(s.diverged, func(other segments.Segment) bool { return other.ID == segment.ID })
	if !purged && !diverged {
		invariants.Failf("%s gives up the offsets %d to %d, but its log starts at %d",
			remote.Partition, segment.Start, segment.End, state.Start)
	}
}

// assertGivenUp precedes the deletion of a segment's objects. remote is what the coordinator has committed.
func assertGivenUp(remote *segments.Set, segment segments.Segment) {
	if segment.State != segments.DeleteStarted || remote.IsFinished(segment) || remote.Copying(segment.ID) {
		invariants.Failf("%s deletes the objects of the offsets %d to %d, which no record has given up",
			remote.Partition, segment.Start, segment.End)
	}
}
