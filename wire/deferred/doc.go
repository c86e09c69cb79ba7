// Package deferred lets a handler leave the sync of its appends to the connection that the request came from.
//
// The handler appends without waking the disk's committer, and offers the log to the connection's [Slot]. The
// connection first handles the other requests that it has received, and then commits once for all of them, on its own
// goroutine if it has nothing else to do. Package wire makes the slots and passes them in Request.Deferred, so that it
// needs to know nothing of logs.
//
// The package has no locks or goroutines. A Slot belongs to the goroutine of its connection.
package deferred
