// Package fetchsession remembers which partitions a client fetches, so that its next requests and their responses name
// only what has changed (fetch sessions, KIP-227). It does no I/O, starts no goroutine and takes the time as an
// argument.
//
// One Fetch request is one Context. Cache.Begin merges the request with its session and gives the partitions to read,
// in order. Context.Include says of each result whether it must be sent, and Context.End ends the request. A request
// that gets no data because of a quota ends with Throttle, and one whose connection has gone with Cancel.
//
// A session serves one request at a time. A request for a session that is in use gets ErrEpoch, and the client starts
// again with a full fetch. A session can be closed or evicted while a request uses it; that request goes on.
//
// This is the broker's own cache, without the means to skip idle partitions, which need the broker's logs.
package fetchsession
