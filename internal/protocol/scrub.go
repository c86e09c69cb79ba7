package protocol

import "gregor/internal/problem/advice"

// Scrub has one broker check its own replicas. The same request, sent again, returns the progress of that check.
const Scrub Question[ScrubRequest, ScrubResult] = "scrub.check"

// ScrubRequest is what to check.
type ScrubRequest struct {
	ID             string `json:"id"`
	Topic          string `json:"topic"`            // empty for all
	Partition      *int32 `json:"partition"`        // nil for all
	BytesPerSecond int64  `json:"bytes_per_second"` // 0 for no limit
}

// ScrubResult is how far a check is.
type ScrubResult struct {
	Done       bool           `json:"done"`
	TotalBytes int64          `json:"total_bytes"`
	Bytes      int64          `json:"bytes"`
	Replicas   int            `json:"replicas"`
	Segments   int            `json:"segments"`
	Reindexed  int            `json:"reindexed"`
	Repaired   int            `json:"repaired"`
	Damaged    int            `json:"damaged"`
	Findings   []ScrubFinding `json:"findings"` // only the first of many
	Failures   []string       `json:"failures"` // what could not be checked; only the first of many
}

// ScrubFinding is damage as operators are told of it.
type ScrubFinding struct {
	Topic       string `json:"topic"`
	Partition   int32  `json:"partition"`
	File        string `json:"file"`
	Remote      bool   `json:"remote,omitempty"` // File is the key of an object in the remote store
	Position    int64  `json:"position"`
	Bytes       int64  `json:"bytes"`
	FirstOffset int64  `json:"first_offset"`
	LastOffset  int64  `json:"last_offset"`
	Error       string `json:"error"`
	Repaired    bool   `json:"repaired"`
	Source      *int32 `json:"source,omitempty"` // the broker whose copy has repaired it
	Reason      string `json:"reason,omitempty"` // why it is not repaired
	Fix         string `json:"fix,omitempty"`
	// Advice keeps the commands in Fix.
	Advice advice.Texts `json:"advice,omitempty"`
}
