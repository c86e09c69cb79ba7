// Package grouphistory remembers the latest rebalances of one group: what caused them, how long they took and whom they
// waited for. The state machines of all kinds of group write to it at the places where they decide.
//
// A [Log] is in memory only and its size is bounded: it keeps [MaxRebalances] rebalances, a few events of each, and 255
// bytes of each text from a client. Recording takes constant time, and an empty Log has allocated nothing.
//
// A [Tracker] follows how a committed offset moves, so that a slow consumer can be told from a stuck one without
// sampling. It has a fixed size and is updated by each commit.
//
// The package has no locks, goroutines, clock or I/O. A Log is for one goroutine at a time.
package grouphistory
