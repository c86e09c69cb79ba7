// Package isr has the rules of replication for one partition: which replicas are in sync, how far the high watermark
// may move, and where a follower truncates.
//
// After each event, the owner of a Leader applies Limit to its log and only then calls Propose, with the high
// watermark as it is after that. The order keeps the high watermark from passing a follower that is about to join.
//
// The rules keep one invariant: every replica that the controller may elect has had all records below the high
// watermark on its disk. Package repair deals with disks that lose them.
//   - A follower's fetch offset is its claim to have everything below on disk. A claim counts only under the leader
//     epoch of its request, and only if the follower's log does not diverge.
//   - A replica counts from the moment that it is proposed for the ISR until its removal is known to be stored
//     (KIP-497).
//   - A replica joins only with all records below the high watermark, and all that the leader had when it was elected,
//     since an earlier leader may have committed those.
//
// The package does no I/O and has no locks, goroutines or clock, so a seed replays a simulation exactly.
package isr
