// Package transport carries the RPCs of hashicorp/raft over an [rpc.Network], and records how far each peer has got.
// A body is raft's request or response as JSON.
//
// It differs from raft's own transport in these ways:
//
//   - AppendEntries waits for a peer that is down. After errors, raft would back off for up to ten seconds.
//   - Large batches and snapshots are sent in pieces that fit into [rpc.MaxBody].
//   - Heartbeats go through raft's main goroutine, because raft's fast path changes the term concurrently with it.
//     While that goroutine waits for the disk, the transport answers them.
//   - A follower accepts repeated entries and snapshots that its own snapshot covers, which raft would reject.
//   - A follower compares its history with each new leader's, and stops rather than give up a committed entry.
//
// Locks, of which only the first is held while another is taken:
//
//   - Transport.turn is held while raft handles a request that may change the log.
//   - Transport.mu guards the peers, the last accepted heartbeat and the last checked leadership.
//   - staging.mu guards the snapshot that is arriving.
//
// The package starts no goroutines.
package transport
