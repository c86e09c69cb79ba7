// Package wire is the Kafka protocol front end: frames, headers, versions, connections and answers. It knows no topic and no log; what a request
// means is the Handler's business. Message bodies are kmsg types.
//
// The package can be imported, but its API is not frozen and may change with any release.
//
// One goroutine serves a connection: it reads a request, calls the Handler, writes the answer, in request order. A request whose answer is not ready
// (a produce that waits for its sync, a fetch that waits for data) leaves a Pending in the connection's queue; the goroutine then waits for
// either the next frame or Request.Wake (see conn.wake for why no wake is lost). Only requests whose Reply says Pipeline are handled while an
// earlier one is pending; after any other nothing is read until the queue is empty, but a hangup of the peer is noticed.
// Between fetches that follow each other closely, that may take up to 80 ms; see shortWait.
//
// The broker's Produce handler may leave the sync of its appends to the connection, which then commits once for all
// requests that it has received. It does so on its own goroutine if it has nothing else to do; see [Deferred].
//
// A large Produce request may have a [Precheck], which runs beside the handling of the previous one; see precheck.go.
//
// Answers that are ready go out in one write. All whole frames that a peer sent before it closed are handled, and answered as
// long as no answer that is not ready stands before. Such a peer keeps its socket for 20 seconds while a request waits;
// orphan.go says what becomes of its requests then.
// A frame that is not a supported, parsable request ends the connection without an answer, after the earlier answers, with a log line that
// is limited per reason. ApiVersions at an unknown version is answered here (KIP-511).
//
// Buffers: a frame lives in a pooled buffer that belongs to the connection until Handle returned: whoever wants to keep bytes longer
// copies them. Buffers grow with the bytes that arrive. Those of all frames being received or handled are bounded by Config.QueuedBytes and
// one frame (see package budget for why that holds, and why frames that wait for memory do not wait for ever), apart
// from the chunk of 16 KiB that a connection may read into: requests that fit it never wait for memory. What a frame
// only announces is not counted and hinders nobody. An idle connection holds no buffer. Answers are built in pooled
// buffers; file sections go out by sendfile on plain TCP on Linux and by a pooled copy elsewhere or when they are
// small. A section may also be a Stream, whose bytes are made on the connection's goroutine while they are sent: it
// holds one piece at a time.
//
// Protection: a listener may have TLS, a login or both (see [Protection]). The package knows no SASL mechanism and no
// principal. It asks the connection's [Session] before it parses a request, and limits the time, the frames and the
// memory of clients that have not logged in. Under TLS, sections are copied through pooled buffers, and many records
// share one system call.
//
// Starting and stopping: a server whose peers must reach it before and after it serves clients begins with
// [Server.ServeOnly], and calls [Server.Restrict] before Shutdown. See also Reply.Prioritize and
// [Server.TurnAway].
//
// Goroutines: Server owns one per listener, one per connection, and one per TLS handshake or Precheck in progress.
// Another looks for orphans. Shutdown ends and awaits all. TurnAway has one for each connection that it closes. A
// goroutine that is stuck in a commit is replaced, and ends when the commit does.
//
// Locks, none of which is held with another, or over a read, a write or a call of the Handler:
//   - Server.mu: the sets of listeners and connections, and the gate
//   - budget.Budget.mu: the queue for request memory
//   - takeover.mu: the commits that run on the goroutines of connections
//   - pipePool.mu: the pipes through which large sections are spliced
//   - orphans.mu: the memory of orphans
//   - limiter.mu: the log windows
//   - usage.mu: the client id, software and user of one connection
//
// call.taking is held while a connection is made an orphan, and comes before all of them.
package wire
