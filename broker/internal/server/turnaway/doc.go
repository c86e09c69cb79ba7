// Package turnaway sends clients to other brokers while this one can neither serve them nor know who does.
//
// An error code would not be enough. A request that hangs in the kernel cannot be answered, and a client that is told
// to refresh its metadata may ask the same broker again. Every client asks another broker once its connection closes.
//
// A client may know no other broker yet. So each connection can ask for Metadata and FindCoordinator for a moment, and
// their handlers give responses that lead away from this broker; see [Gate.Diversion].
// Coordinators answer NOT_COORDINATOR; see [Gate.Refuses].
//
// Locks:
//   - Gate.mu guards the reasons. It is held over wire.Server.TurnAway, which does not wait.
//   - Diversion.mu guards the times of connections and clients, and is a leaf.
package turnaway
