package wire

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// An orphan is a connection whose peer has closed while its goroutine is stuck in the Handler, as behind a disk that
// hangs. It gives up its socket and its places among the Limits. It keeps what the peer has sent, and handles that
// without responses when the Handler returns.
//
// Nothing can end those goroutines, so their number is bounded where they begin: once the orphans of one kind of request
// take their share of memory, such requests of new connections wait outside the Handler. They are lost if their peers
// close too. The connections that were open by then go on, because they may use other disks.

const (
	// closedTimeout is how long the request of a peer that has closed may wait with its socket. The peer may have closed
	// only its own direction, and still read.
	closedTimeout = 20 * time.Second
	// looksPerTimeout is how often such a request is looked at within that time.
	looksPerTimeout = 4
	// orphanBytes is about what the stack and the buffers of an orphan take.
	orphanBytes = 64 << 10
)

// callKind keeps the clients' requests from holding up those of other brokers.
type callKind struct {
	key    int16
	exempt bool
}

// call lets Server.watchCalls take a connection while its goroutine is in the Handler.
type call struct {
	count  atomic.Uint64 // of starts and ends, so it is odd during a call; whoever ends a call has the connection
	kind   callKind      // of the latest call
	taking sync.Mutex    // held while the connection is made an orphan

	// These two belong to watchCalls.
	seen  uint64
	looks int
}

func (c *conn) beginCall(key int16) uint64 {
	c.call.kind = callKind{key, c.exempt}
	return c.call.count.Add(1)
}

func (c *conn) endCall(count uint64) {
	if !c.call.count.CompareAndSwap(count, count+1) {
		c.call.taking.Lock()
		defer c.call.taking.Unlock()
	}
}

// orphan is what a connection has in place of its socket.
type orphan struct {
	kind   callKind
	bytes  int64
	unread []byte
}

// orphans counts the memory of all orphans.
type orphans struct {
	share int64 // for each kind
	total atomic.Int64

	mu     sync.Mutex
	byKind map[callKind]orphanUsage
}

type orphanUsage struct {
	bytes    int64
	lastConn uint64 // the id of the newest connection when the share was used up
}

func (o *orphans) holdBack(kind callKind, conn uint64) bool {
	if o.total.Load() < o.share {
		return false
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	u := o.byKind[kind]
	return u.bytes >= o.share && conn > u.lastConn
}

// add reports whether the kind has dropped below its share.
func (o *orphans) add(kind callKind, bytes int64, newestConn uint64) (freed bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	u := o.byKind[kind]
	wasFull := u.bytes >= o.share
	if !wasFull {
		u.lastConn = newestConn
	}
	u.bytes += bytes
	o.byKind[kind] = u
	o.total.Add(bytes)
	return wasFull && u.bytes < o.share
}

func (s *Server) allConns() []*conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.AppendSeq(make([]*conn, 0, len(s.conns)), maps.Keys(s.conns))
}

// watchCalls makes the orphans, until the server stops.
func (s *Server) watchCalls() {
	for s.pause(s.closedTimeout / looksPerTimeout) {
		for _, c := range s.allConns() {
			count := c.call.count.Load()
			if count != c.call.seen {
				c.call.seen = count
				c.call.looks = 0
				continue
			}
			c.call.looks++
			if count%2 == 1 && c.call.looks >= looksPerTimeout && c.peerHasClosed() {
				c.makeOrphan(count)
			}
		}
	}
}

// makeOrphan does nothing if the call with that count has returned.
func (c *conn) makeOrphan(count uint64) {
	c.call.taking.Lock()
	defer c.call.taking.Unlock()
	if !c.call.count.CompareAndSwap(count, count+1) {
		return
	}
	s := c.srv
	// The second share is for the calls that had begun before the first was used up.
	unread, lost := c.drainSocket(2*s.orphans.share - s.orphans.total.Load())
	if lost > 0 {
		s.quiet.warn(reasonGivenUp, "connection ended", slog.String("peer", c.info.Remote.String()),
			slog.String("detail", fmt.Sprintf("%d bytes of requests are lost: %s", lost, givenUpCause)))
	}
	c.orphan = &orphan{kind: c.call.kind, bytes: orphanBytes + int64(len(unread)), unread: unread}
	s.orphans.add(c.orphan.kind, c.orphan.bytes, s.nextID.Load())
	c.hangup = true
	c.mute = true
	c.nc.Close() //nolint:errcheck // the peer has closed
	c.stopBeingOpen()
}

const givenUpCause = "the client has closed while earlier requests hang and have used up the memory; check the disks"

// releaseOrphan follows the end of an orphan.
func (s *Server) releaseOrphan(o *orphan) {
	if s.orphans.add(o.kind, -o.bytes, s.nextID.Load()) {
		for _, c := range s.allConns() {
			c.wake()
		}
	}
}

// heldBack reports whether the frame must wait until the orphans of its kind have ended.
func (c *conn) heldBack() bool {
	return c.srv.orphans.holdBack(callKind{c.frame.key, c.exempt}, c.info.ID) && c.orphan == nil && !c.frame.token
}

// expireClosed stops waiting on behalf of a peer that has closed. It is for the waits outside the Handler.
func (c *conn) expireClosed(now time.Time) *ending {
	if !c.hangup || c.orphan != nil || now.Sub(c.lastActive) < c.srv.closedTimeout {
		return nil
	}
	if c.answers.len() > 0 {
		c.mute = true // the pending answers are asked for the last time
		return nil
	}
	if (c.frame.waiting && c.srv.orphans.total.Load() > 0) || (c.whole() && c.heldBack()) {
		return end(reasonGivenUp, "its requests are lost: "+givenUpCause)
	}
	return nil
}
