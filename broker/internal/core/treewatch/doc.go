// Package treewatch turns changes of the metadata tree into events that one goroutine handles.
//
// An event is only a path: its handler reads that part of the tree again and compares it with what the broker knows.
// Events for the same path are merged, an event may come without a change, and one that fails is repeated. A string
// that is not a path can stand for other work.
//
// Queue.mu is a leaf lock. A Queue has one goroutine for its handler and one for each watch; Close waits for them.
package treewatch
