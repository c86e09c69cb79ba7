// Package leadcheck keeps a leader that was replaced without knowing it from giving old offsets. A write would fail
// there, but a read has nothing to notice.
//
// The metadata is asked only while the heartbeats give cause, and for the few seconds of a planned move. So a partition
// whose ISR runs is served without it.
//
// The package starts no goroutines. Check.mu is held while the metadata is asked, and belongs to one request.
package leadcheck
