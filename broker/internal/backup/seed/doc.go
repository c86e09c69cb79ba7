// Package seed fills the log of a partition from the bucket.
//
// A [Plan] chooses the segments of tiered storage that the log continues, which stay in the bucket. A [Writer] then
// appends the extents of the continuous backup, byte for byte and as a follower would.
//
// The package has no locks, and no goroutine outlives a call.
package seed
