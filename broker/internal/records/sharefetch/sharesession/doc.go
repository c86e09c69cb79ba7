// Package sharesession keeps the share sessions of a broker (KIP-932). A session belongs to one member of a share
// group. It orders the member's requests by an epoch, and remembers the partitions that the member fetches from.
//
//   - Epoch 0 opens a session, and replaces the member's previous one. Each further request has the next epoch.
//   - A session ends with a request of epoch -1, or with the connection that opened it. Sessions are never evicted:
//     when the cache is full, new ones are refused.
//   - A request that is refused changes nothing.
//
// Cache.mu is a leaf lock. The only goroutines are those that end a session after its connection has ended.
package sharesession
