// Package extents keeps ranges of logs in an object store, for the continuous backup. See docs/design/restore.md.
//
// An [Extent] is a range of one log's batches, byte for byte. A [Pack] is an object with the extents of any number of
// logs, so the number of requests does not depend on the number of partitions. Packs never change, and have no table
// of contents: a [List] says where the batches of a log are.
//
// [Uploader] stores ranges of logs, [Download] reads them back, and [List.NextMerge] keeps lists short.
//
// The package has no locks, and no goroutine outlives a call.
package extents
