// Package wholelog reads a partition as its clients see it: the segments in tiered storage, and then the local log.
//
// The border between the two moves while they are read. Each method therefore asks the local log first, and looks
// afterwards at where that begins. Only an offset outside the whole log is log.ErrOffsetOutOfRange, whatever the state
// of the store, because that error makes consumers skip records.
//
// For a partition without remote segments, the methods are those of log.Log. The package has no locks and starts no
// goroutines.
package wholelog
