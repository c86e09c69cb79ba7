// Package fetchclient has what a broker needs to fetch from another, as a follower or as a mirror: the client's side of
// a fetch session, the buffer for responses, and the backoff after failures.
//
// It does no I/O and has no locks or goroutines. Each value belongs to the goroutine that fetches.
package fetchclient
