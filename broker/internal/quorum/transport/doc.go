// Package transport carries the RPCs of hashicorp/raft over an [rpc.Network], and records how far each peer has got.
// A body is raft's request or response as JSON.
//
// It differs from raft's own transport in these ways:
//
//   - AppendEntries waits for a peer that is down. After errors, raft would back off for up to ten seconds.
//   - Large batches and snapshots are sent in pieces that fit into [rpc.MaxBody].
//   - Heartbeats go through raft's main goroutine, because raft's fast path changes the term concurrently with it.
//     While that goroutine waits for the disk, the transport answers them.
//
// Locks, both leaves:
//
//   - Transport.mu guards the peers and the last accepted heartbeat.
//   - staging.mu guards the snapshot that is arriving.
//
// The package starts no goroutines.
package transport
