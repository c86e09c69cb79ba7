package rules

import (
	"fmt"

	"gregor/broker/internal/mirror/link"
	"gregor/internal/protocol/mirrorapi"
	"gregor/log"
)

// Next returns a topic in another state, and false if it is there already or cannot go there.
func Next(t link.Topic, to mirrorapi.State) (link.Topic, bool) {
	var allowed bool
	switch to {
	case mirrorapi.Paused, mirrorapi.Failed:
		allowed = t.State == mirrorapi.Mirroring
	case mirrorapi.Mirroring:
		allowed = t.State == mirrorapi.Paused || t.State == mirrorapi.Failed
	case mirrorapi.Stopping:
		allowed = t.State != mirrorapi.Stopping
	case mirrorapi.Promoted:
		allowed = t.State == mirrorapi.Stopping
	}
	if allowed {
		t.State = to
		t.Generation++
	}
	return t, allowed
}

// Counts reports whether a report is from the partition's current leader, about the topic's current state.
func Counts(r *link.PartitionReport, t link.Topic, leaderEpoch int32) bool {
	return r.Generation == t.Generation && r.LeaderEpoch == leaderEpoch
}

// Reports has the report that counts for each partition of a topic, or nil.
type Reports []*link.PartitionReport

// Failure returns why the topic has to fail, or "".
func (reports Reports) Failure() string {
	for _, r := range reports {
		if r != nil && r.Failure != "" {
			return fmt.Sprintf("partition %d: %.1000s", r.Partition, r.Failure)
		}
	}
	return ""
}

// Skipped returns the offsets that the source has deleted before the current leaders could copy them.
func (reports Reports) Skipped() (n int64) {
	for _, r := range reports {
		if r != nil {
			n += r.Skipped
		}
	}
	return n
}

// Verified reports whether every partition is known to continue the source's log.
func (reports Reports) Verified() bool {
	for _, r := range reports {
		if !verified(r) {
			return false
		}
	}
	return true
}

func verified(r *link.PartitionReport) bool { return r != nil && r.Verified && r.Failure == "" }

// maxAborted limits the aborted transactions that are stored for a topic, whose node must fit into the metadata.
const maxAborted = 1000

// Stop returns the outcome of a stop, or nil while a partition has not stopped.
func (reports Reports) Stop() *link.Stop {
	stop, aborted := &link.Stop{Aborted: map[int32][]mirrorapi.Transaction{}, Ended: map[int32]int64{}}, 0
	for _, r := range reports {
		if r == nil || !r.Stopped {
			return nil
		}
		lag := int64(-1)
		if r.SourceEnd >= 0 {
			lag = max(r.SourceEnd-r.Fork, 0)
		}
		stop.Forks, stop.Lags = append(stop.Forks, r.Fork), append(stop.Lags, lag)
		stop.Records += max(r.Fork, r.SourceEnd) - max(r.SourceStart, 0)
		stop.LagMs = max(stop.LagMs, r.LagMs)
		if n := r.End - r.Fork - 1; n > 0 { // the last is the reset marker
			stop.Ended[r.Partition] = n
		}
		if n := min(len(r.Aborted), maxAborted-aborted); n > 0 {
			stop.Aborted[r.Partition], aborted = r.Aborted[:n], aborted+n
		}
	}
	return stop
}

// Forks returns the forks of partitions that have all stopped.
func (reports Reports) Forks() log.Forks {
	forks := make(log.Forks, len(reports))
	for i, r := range reports {
		forks[i] = log.Fork{Offset: r.Fork, LeaderEpoch: r.LeaderEpoch, Marked: r.End > r.Fork}
	}
	return forks
}
