// Package sessioncache remembers which partitions a client fetches, so that its next requests and their answers name
// only what changed (fetch sessions, KIP-227). It does no I/O, starts no goroutine and takes the time as an argument.
//
// One Fetch request is one Context: Cache.Begin merges the request with its session and gives the partitions to read,
// in order; the caller reads them, as often as it likes; Context.Include says of each answer if it must be sent;
// Context.End ends the request. A request that is answered without data because of a quota ends with Throttle, and one
// whose connection went away with Cancel.
//
// The caller may set aside a partition that has nothing to tell, with a Watch for its next change. Later requests then
// do no work for it until they name it or the caller recalls it, and it returns to the place in the order that it would
// have had.
//
// A session serves one request at a time, which is what clients do: they send the next epoch after the answer to the
// last. A request for a session that is in use gets ErrEpoch, as if its epoch were wrong, and the client starts again
// with a full fetch. A session can be closed or evicted while a request uses it; that request goes on undisturbed and
// the session is gone afterwards.
//
// Locks. Cache.mu guards the table of sessions, their order of use and value, and who uses each. The partitions of a
// session belong to the Context that uses it and are touched without the lock. No lock is held when a method returns,
// and nothing of the caller's is called under it.
package sessioncache
