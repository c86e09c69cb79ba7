// Package turnaway sends clients to other brokers while this one can neither serve them nor know who does.
//
// An error code would not be enough. A request that hangs in the kernel cannot be answered, and a client that is told
// to refresh its metadata may ask the same broker again. Every client asks another broker once its connection closes.
//
// Gate.mu guards the reasons. It is held over wire.Server.TurnAway, which does not wait.
package turnaway
