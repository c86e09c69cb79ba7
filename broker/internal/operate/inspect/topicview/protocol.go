package topicview

import "gregor/internal/protocol"

// The types that this package shares with the commands.
type (
	Query          = protocol.Subject
	Explanation    = protocol.TopicExplanation
	Omitted        = protocol.OmittedPartitions
	PartitionPlan  = protocol.PartitionPlan
	Compaction     = protocol.Compaction
	Segment        = protocol.Segment
	Stage          = protocol.Stage
	DeletedSegment = protocol.DeletedSegment
)

// Their values.
const (
	StageActive   = protocol.StageActive
	StageUnstable = protocol.StageUnstable
	StageLag      = protocol.StageLag
	StageDirty    = protocol.StageDirty
	StageClean    = protocol.StageClean
)
