// Package archive is the format of archived segments. The broker writes it, and `gregor data archive` reads it.
//
// A range of offsets is kept as these files in DIR/TOPIC/TOPIC-ID/broker-N/TOPIC-PARTITION, named by its first offset:
//   - .log, or .log.zst: the batches as they were in the log
//   - .txnindex: the aborted transactions that have records in the range, even if their markers come later
//   - .json: the [Manifest], which is written last. A range is archived once that is durable.
//
// Each broker writes only to its own folders, so several can share DIR without locks, and a range that has a manifest
// is never replaced. If a log has other records at an archived offset, as after an unclean election, they go to
// broker-N.2, and so on. Ranges may therefore overlap, and a [Partition] is read with that in mind.
//
// The package has no locks and starts no goroutines.
package archive
