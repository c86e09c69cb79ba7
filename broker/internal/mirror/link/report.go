package link

import "gregor/internal/protocol/mirrorapi"

// Reporter returns the mirror partitions of a link that this broker leads, in any state. It does no I/O.
type Reporter func(link string) []PartitionReport

// PartitionReport is what the leader of a mirror partition knows. A number that it does not know is -1.
type PartitionReport struct {
	Topic       string `json:"topic"`
	Partition   int32  `json:"partition"`
	LeaderEpoch int32  `json:"leader_epoch"`
	Generation  int64  `json:"generation"` // of the Topic that the leader acts on

	SourceStart   int64 `json:"source_start"`
	SourceEnd     int64 `json:"source_end"` // the source's high watermark when it last responded
	End           int64 `json:"end"`        // of the local log
	HighWatermark int64 `json:"high_watermark"`
	LastStable    int64 `json:"last_stable,omitempty"`
	LagMs         int64 `json:"lag_ms,omitempty"`
	Skipped       int64 `json:"skipped,omitempty"` // offsets that the source deleted before they were copied
	// OpenTransaction says that the local log has a transaction without its marker.
	OpenTransaction bool `json:"open_transaction,omitempty"`
	// Holds says that the high watermark waits below a COMMIT marker for a Point. Replicated is where it would be.
	Holds      bool  `json:"holds,omitempty"`
	Replicated int64 `json:"replicated,omitempty"`
	// ReleasedEarly is the offset below which a tiered partition has released its commits without a Point.
	ReleasedEarly int64 `json:"released_early,omitempty"`
	// NeedsEpoch says that a stop has cut the log, and goes on under the next leader epoch.
	NeedsEpoch bool `json:"needs_epoch,omitempty"`
	// Verified says that the local log has passed the comparison with the source's current leader.
	Verified bool `json:"verified,omitempty"`
	// Throttled says that a quota of the source has just made the link wait.
	Throttled bool `json:"throttled,omitempty"`

	// Loss describes offsets that were copied and are missing from the local log, the first of which is FirstMissing.
	Loss         string `json:"loss,omitempty"`
	FirstMissing int64  `json:"first_missing,omitempty"`

	// Reason says why nothing is being copied for now, such as an unreachable source or a full disk.
	Reason string `json:"reason,omitempty"`
	// Failure says why copying must not go on. The controller then stores the topic as failed.
	Failure string `json:"failure,omitempty"`

	// Stopped says that the topic is stopping and the whole log is committed. Fork and Aborted are then set.
	Stopped bool                    `json:"stopped,omitempty"`
	Fork    int64                   `json:"fork,omitempty"`
	Aborted []mirrorapi.Transaction `json:"aborted,omitempty"`
}

// Copied returns the offset below which all in-sync replicas have the records. Release 0.8 does not send Replicated.
func (r *PartitionReport) Copied() int64 { return max(r.HighWatermark, r.Replicated) }
