// Package metatree adds to a meta.Tree what the parts of a broker need to share it with other brokers.
//
// A [Tree] has a session. ZooKeeper (package meta/zk) and the built-in quorum (package quorum/node) implement it, and
// the code above cannot tell them apart.
//
// [Ensure] creates a node together with the nodes above it. Other brokers may be creating the same nodes, so a node
// that appears in the meantime is no error.
//
// A [Queue] turns changes of the tree into events that one goroutine handles. An event is only a path: its handler
// reads that part of the tree again and compares it with what the broker knows. Events for the same path are merged, an
// event may come without a change, and one that fails is repeated. A string that is not a path can stand for other
// work.
//
// Queue.mu is a leaf lock. A Queue has one goroutine for its handler and one for each watch; Close waits for them.
package metatree
