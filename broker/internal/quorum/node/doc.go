// Package node runs one server of the built-in quorum, and presents the replicated state as the broker's metadata tree.
//
// # Reads and writes
//
// Reads are local and may lag, as on ZooKeeper. A write is handed to the leader, again and again if need be, until its
// result appears in the local state; the state machine ignores the repeats. Sync is a write without ops. It therefore
// needs no lease and no check of the leader's term, and it shuts out the earlier writes that have timed out.
//
// # Sessions
//
// A node begins a session when it starts, and another whenever that one ends. The leader ends a session when it
//
//   - hears no heartbeat from the node, or cannot reach it, for the session timeout;
//   - cannot bring the node's log forward for three session timeouts;
//   - finds that the node's port refuses connections or belongs to another member; or
//   - no longer has the node in its configuration.
//
// A leader that a majority cannot call hands over its leadership instead. So does one that misses a node, if another
// voter has contact with more nodes.
//
// # Locks
//
// Both are leaves.
//
//   - Node.mu guards the session, the heartbeats heard and the channels that announce changes.
//   - sequencer.mu guards the numbers of the writes in flight.
//
// # Goroutines
//
// Beside raft's own there are five, which Close and Abandon wait for. They follow raft's state, keep this node's
// session, send its heartbeats, and on the leader announce commits and end sessions. A leader has one more that looks
// for a better connected voter. A change of the configuration or the leader has one while it lasts.
package node
