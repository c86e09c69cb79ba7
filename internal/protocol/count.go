package protocol

import "gregor/internal/protocol/placement"

// CountRecords asks any broker how many records some partitions have, without markers, aborted records and the gaps of
// compaction. The answer leaves out the partitions that are too large to count, or that the user may not read.
const CountRecords Question[CountQuery, map[int32]int64] = "records.count"

// CountQuery names the offsets from the start of each partition up to that in Below.
type CountQuery struct {
	Topic string          `json:"topic"`
	Below map[int32]int64 `json:"below"`
}

// LagStarts asks any broker for the first offset, from each of some offsets on, that is not a transaction marker or a
// gap. That is where the brokers begin to count lag. The answer has the same order, and repeats an offset that it
// cannot look up.
const LagStarts Question[[]PartitionOffset, []int64] = "groups.lag_starts"

// PartitionOffset is an offset in a partition.
type PartitionOffset struct {
	placement.ID
	Offset int64 `json:"offset"`
}
