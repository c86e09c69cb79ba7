// Package sharecoord is the share coordinator. It runs the machines of package sharestate on the coordinator
// runtime, stores them in __share_group_state, and serves the requests that brokers send each other for share state.
//
// The rest of the broker uses a [Client], which finds the coordinator of a share-partition, calls it directly if it is
// this broker, and retries while it loads or moves.
//
// # Guarantees
//
//   - A call that succeeds is committed: synced on all in-sync replicas.
//   - A call that fails may have taken effect in an earlier attempt, and after COORDINATOR_NOT_AVAILABLE it still may.
//   - The calls of one client for one share-partition are carried out and completed in order.
//   - Writes that wait together become one record, and those for one group on another broker one request.
//   - The state of a deleted topic is removed by the coordinator itself.
//
// # Locks
//
// The runtime's locks are described in package coordinator. Client.mu and remote.mu are leaves. Callbacks run with no
// lock held.
//
// # Goroutines
//
// Besides those of the runtime, there is one for each share-partition with calls outstanding, one for each request in
// flight to another broker, and one for each partition that is being pruned. An idle broker has none of these.
package sharecoord
