package mirrorapi

import "gregor/internal/problem/advice"

// State is the state of a topic of a link. An unreachable source is a reason, not a state.
type State string

// The states of a topic. Stopping cannot be undone, and leads to Promoted.
const (
	Mirroring State = "mirroring"
	Paused    State = "paused"
	Failed    State = "failed"
	Stopping  State = "stopping"
	Promoted  State = "promoted"
)

// Report is the answer to Status. In it, -1 stands for a number that is not known.
type Report struct {
	Links []Link `json:"links"`
}

// Link is a link without its secrets, and with the topics that the user may describe.
type Link struct {
	Name            string   `json:"name"`
	Servers         []string `json:"servers"`
	Protocol        string   `json:"protocol"`
	Mechanism       string   `json:"mechanism,omitempty"`
	SourceClusterID string   `json:"source_cluster_id"`
	TopicPattern    string   `json:"topic_pattern"`
	ExcludePattern  string   `json:"exclude_pattern,omitempty"`
	GroupPattern    string   `json:"group_pattern"`
	ACLs            bool     `json:"acls"`
	Credentials     bool     `json:"credentials,omitempty"`
	ExcludeSettings string   `json:"exclude_settings,omitempty"`
	IncludeSettings string   `json:"include_settings,omitempty"`
	Rate            int64    `json:"rate"`
	Paused          bool     `json:"paused"`
	Stopped         bool     `json:"stopped"` // promoted or failed over as a whole, so it adds no topics

	Reason       string   `json:"reason,omitempty"` // why the source cannot be read
	Groups       int      `json:"groups"`           // whose offsets are being copied
	OffsetsAgeMs int64    `json:"offsets_age_ms"`   // since they were last copied
	Warnings     []string `json:"warnings,omitempty"`
	Topics       []Topic  `json:"topics,omitzero"`
	// Throttle is a sentence about the quota of the source that slows the copy down now.
	Throttle string   `json:"throttle,omitempty"`
	Pending  []string `json:"pending,omitempty"` // topics that the link has yet to create here
	// Missing repeats the warnings about other state that should be here.
	Missing []string `json:"missing,omitempty"`
	// Notices repeats the warnings about state that the link was not asked to copy, or cannot. They hold nothing up.
	Notices []string     `json:"notices,omitempty"`
	Advice  advice.Texts `json:"advice,omitempty"` // the commands in Warnings
}

// Topic sums up the partitions of a topic. The lag of a promoted topic is the last that was known at its stop.
type Topic struct {
	Name           string `json:"name"`
	State          State  `json:"state"`
	Reason         string `json:"reason,omitempty"`
	PartitionCount int    `json:"partition_count"`
	// Records is the number of offsets between the source's start and end, of which Lag are not replicated here.
	Records int64 `json:"records"`
	Lag     int64 `json:"lag"`
	LagMs   int64 `json:"lag_ms"`
	Skipped int64 `json:"skipped"` // offsets that the source deleted before they were copied
	// Held is the number of copied offsets that readers do not get yet, and that a failover gives up. They begin with the
	// commit of a transaction that other partitions may lack.
	Held int64 `json:"held,omitempty"`
	// LeftBehind is the number of offsets that the source has above the forks of a promoted topic.
	LeftBehind int64       `json:"left_behind"`
	Partitions []Partition `json:"partitions,omitempty"`
}

// Partition is the progress of one partition.
type Partition struct {
	Partition   int32  `json:"partition"`
	SourceStart int64  `json:"source_start"`
	SourceEnd   int64  `json:"source_end"`
	End         int64  `json:"end"` // of what all in-sync replicas have, or the fork once the topic is promoted
	Held        int64  `json:"held,omitempty"`
	LagMs       int64  `json:"lag_ms"`
	Reason      string `json:"reason,omitempty"`
	// Fork is the first offset that did not come from the source, and -1 until the topic is promoted.
	Fork    int64         `json:"fork"`
	Aborted []Transaction `json:"aborted,omitempty"`
}

// Transaction is a transaction of the source that was open at a stop, and was aborted here.
type Transaction struct {
	ProducerID  int64 `json:"producer_id"`
	FirstOffset int64 `json:"first_offset"`
}
