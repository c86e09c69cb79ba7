// Package restore fills empty data directories from the bucket of tiered storage. It is the logic of gregor backup
// restore.
//
// All comes from one backup, but for the segments of tiered storage, which are found by listing the bucket. Those stay
// there, and the log begins where they end. For a cluster, this node leads every partition at first, and the others
// join it as empty followers.
//
// # Guarantees
//
//   - The result is a new cluster, which owns the bucket. The old one can neither change the bucket nor join.
//   - No group is beyond the end of a partition. A log that may have lost records continues beyond their offsets.
//   - No transaction is open, unless the old broker stopped cleanly and nothing is missing.
//   - Leader epochs, producer ids and schema ids jump past those that the old cluster can have used. The result is stored
//     as a backup before any broker can start on it, so another restore jumps further.
//   - The metadata is marked as unfinished until the last step. No broker starts on it, and the restore can be repeated.
//   - Nothing is deleted from the bucket. With Options.ReadOnly nothing is stored there either, and the owner stays.
//
// No goroutine outlives a call.
package restore
