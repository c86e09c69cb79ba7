// Package lag measures how far committed offsets are behind the ends of their partitions, in records and in time.
//
// Lag reaches from the next record that a consumer would get to the last stable offset or, with [NewHighMeter], to the
// high watermark. Deleted records and transaction markers before that record do not count, so a consumer that has read
// everything has no lag. The leader of a partition may be this broker or another one, which is then asked with
// ListOffsets and Fetch.
//
// The only lock, memory.mu, is a leaf. A measurement runs one goroutine for each leader and waits for them.
package lag
