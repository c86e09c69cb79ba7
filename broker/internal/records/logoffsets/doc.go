// Package logoffsets serves the requests about positions in a partition's log: ListOffsets, OffsetForLeaderEpoch,
// DeleteRecords and DescribeProducers. The committed offsets of consumers belong to the group coordinator.
//
// The package has no locks and starts no goroutines.
package logoffsets
