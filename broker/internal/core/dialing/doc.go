// Package dialing sets up the connections between brokers, so that a slow proxy or handshake delays them but cannot
// prevent them.
//
// An attempt outlives the caller that started it, and its connection then goes to the next caller. The more attempts
// an address has left unanswered, the longer the next one waits. Callers can therefore have short deadlines and retry
// at once without adding to an overload.
//
// Networks reuse addresses, so whoever dials a node names it with [Pool.Expect].
//
// Pool.mu is the only lock. Each attempt has one goroutine, which Pool.Close waits for.
package dialing
