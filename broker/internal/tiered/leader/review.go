package leader

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/broker/internal/tiered/plan"
	"gregor/broker/internal/tiered/segments"
)

// Work is what Review has found.
type Work struct {
	plan.Backlog
	// Since is when this leader first saw the oldest segment of the backlog due, or zero.
	Since time.Time
	// Copy and Delete say which steps have something to do.
	Copy, Delete bool
	// Missing names the offsets that are in neither tier.
	Missing error
	// Restarted is set if the log has begun again without the stored records.
	Restarted error
}

// sighting says that the offsets below an offset were due for a copy at a time.
type sighting struct {
	below int64
	at    time.Time
}

// Review claims the partition if that is still to do, applies retention, and looks for work. The backlog is also
// valid after an error of the journal.
func (s *Session) Review(ctx context.Context) (w Work, err error) {
	var unclaimed error
	if !s.Claimed() {
		unclaimed = s.change(ctx, s.claim)
		s.claimed.Store(unclaimed == nil)
	}
	remote := s.journal.Known().Set
	if remote == nil {
		remote = new(segments.Set)
	}
	state, err := s.state(ctx, remote)
	if err != nil {
		return w, err
	}
	if err = unclaimed; err == nil {
		err = s.moveStart(&state, state.RetainedStart())
	}
	w.Backlog = state.Backlog()
	w.Since = s.dueSince(w.Backlog, time.UnixMilli(state.Now))
	if s.Claimed() {
		_, resumes := s.nextToResume(&state)
		w.Missing, w.Restarted = s.findGaps(&state), s.findRestart(&state)
		w.Copy = w.Ready || resumes || s.searchDue()
		w.Delete = len(s.obsolete(&state)) > 0 || len(s.toSweep(remote)) > 0
	} else if len(state.Losses) > 0 && remote.Version > 0 { // a log that lacks copied records cannot claim
		w.Missing = s.findGaps(&state)
	}
	return w, err
}

func (s *Session) claim(state *plan.State) ([]segments.Record, error) {
	if err := s.checkSameLog(state); err != nil {
		return nil, err
	}
	first := !s.sameLog.Swap(true)
	err := s.moveStart(state, state.InheritedStart(s.epoch))
	s.diverged = state.Diverged()
	// A deposed leader lacks the records of its successor, and its claim is about to be refused.
	isDeposed := s.epoch < state.Remote.LeaderEpoch
	if first && len(s.diverged) > 0 && !state.Purge && !isDeposed {
		s.shared.Logger.Warn("the store has records that this log lost with its directory or in an unclean election; "+
			"consumers do not see them, and they stay until retention passes them", "topic", state.Remote.Partition.Topic,
			"partition", state.Remote.Partition.Index, "segments", len(s.diverged), "first_offset", s.diverged[0].Start)
	}
	return nil, err
}

// checkSameLog notices a directory that was lost or put back from a backup without an election. Its new records have
// the offsets and the epoch of copied ones, and would count as copied.
func (s *Session) checkSameLog(state *plan.State) error {
	for _, remote := range slices.Backward(state.Remote.Finished) {
		if state.Purge || remote.End < state.LocalStart {
			break
		}
		same := remote.EpochAt(remote.End) != s.epoch
		if state.Lineage.Has(remote) {
			has, err := s.log.HasBatch(remote.End, remote.LastBatchCRC)
			same = has || remote.LastBatchCRC == 0
			if err != nil || same {
				return err
			}
		}
		if !same {
			return fmt.Errorf("the store has a record at offset %d that this log does not have, so nothing is copied or "+
				"deleted; put the partition's directory back, use "+
				"gregor backup restore, or discard the stored records with "+
				"remote.storage.enable=false and remote.log.delete.on.disable=true", remote.End)
		}
	}
	return nil
}

func (s *Session) moveStart(state *plan.State, to int64) error {
	if to <= state.Start {
		return nil
	}
	if err := s.log.MoveStart(to); err != nil {
		return err
	}
	state.Start, state.LocalStart = to, max(to, state.LocalStart)
	return nil
}

// dueSince goes by observation, because the timestamps of records are the producers' choice.
func (s *Session) dueSince(b plan.Backlog, now time.Time) time.Time {
	s.seen = slices.DeleteFunc(s.seen, func(seen sighting) bool { return seen.below <= b.From || b.DueBelow == b.From })
	if b.DueBelow == b.From {
		return time.Time{}
	}
	if n := len(s.seen); n == 0 || s.seen[n-1].below < b.DueBelow {
		s.seen = append(s.seen, sighting{b.DueBelow, now})
	}
	return s.seen[0].at
}

// findRestart reports stored segments that are older than the log's whole history, as after the loss of an only replica.
func (s *Session) findRestart(state *plan.State) error {
	if len(s.diverged) == 0 || state.Purge {
		return nil
	}
	last, epochs := s.diverged[len(s.diverged)-1], state.Lineage.Epochs
	if !state.Remote.IsFinished(last) || len(epochs) > 0 && epochs[0].Epoch <= last.EpochAt(last.End) {
		return nil
	}
	return fmt.Errorf("the log was lost and has begun again, so consumers do not see the earlier records up to offset %d "+
		"in the store; to get them back, stop the producers and use gregor backup restore, or else retention deletes them", last.End)
}

// findGaps stops looking once there is none, since none arises during a leadership.
func (s *Session) findGaps(state *plan.State) error {
	if s.intact {
		return nil
	}
	gaps := state.Gaps()
	if s.intact = len(gaps) == 0; s.intact {
		return nil
	}
	fix := "the leader looks for them in the store once it can tier the partition"
	switch search := s.wantSearch(); {
	case search.conflict != nil:
		fix = search.conflict.Error() + ", and restart this broker"
	case search.done:
		fix = "the store has no complete segment with them: put its objects back, and restart this broker"
	}
	return GapError(gaps, fix)
}

// GapError describes offsets that are in neither tier. It returns nil if there are none.
func GapError(gaps []plan.Gap, fix string) error {
	if len(gaps) == 0 {
		return nil
	}
	var ranges []string
	for _, gap := range gaps {
		ranges = append(ranges, fmt.Sprintf("offsets %d to %d", gap.From, gap.Next-1))
	}
	return fmt.Errorf("%s are neither on this broker nor listed in __remote_log_metadata, so consumers and retention "+
		"wait there; %s; only to give them up for good, delete the records below %d",
		strings.Join(ranges, ", "), fix, gaps[len(gaps)-1].Next)
}
