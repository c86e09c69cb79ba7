package wire

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"runtime/debug"
	"sync/atomic"
	"time"

	"gregor/internal/limits/budget"
)

// conn is one connection. Only its own goroutine may use it, except for usage, wake, the atomic fields and makeOrphan.
type conn struct {
	srv    *Server
	nc     net.Conn
	sock   sock           // how to read without blocking and notice a hangup; see read_linux.go
	plain  bool           // sock has no raw side
	orphan *orphan        // nil while it has its socket
	guard  *guard         // nil on a listener without Protection
	tls    *transport     // nil without TLS
	budget *budget.Budget // the server's, or the one for clients that have not logged in
	info   ConnInfo
	usage  usage
	base   context.Context // parent of ctx
	ctx    context.Context // of the requests being handled; renewed when pending answers are asked for the last time
	cancel context.CancelFunc
	wakeFn func() // c.wake, bound once

	stopping  atomic.Bool // Shutdown or Restrict ends the connection; set before it is woken
	aborting  atomic.Bool // their time is over: it ends whatever is pending
	resetting bool        // see setReset

	sends        atomic.Uint32          // counts the starts and ends of sends, so it is odd during one
	disconnected atomic.Pointer[ending] // see ConnInfo.Disconnect
	fromBroker   atomic.Bool            // see ConnInfo.FromBroker

	cohort     *cohort   // nil without ServeOnly, and once the connection has priority
	restricted bool      // only the keys of ServeOnly are served
	priority   bool      // see Reply.Prioritize
	exempt     bool      // see Reply.Exempt; priority implies it
	uncounted  bool      // it is exempt or an orphan, and has given up its places among the Limits
	recheckAt  time.Time // see recheckInterval
	trial      *trial    // nil unless it is on trial; see brokerRecognizer

	placed atomic.Bool // it has a place among MaxConns and those of its listener

	woken   atomic.Bool   // somebody asked for a look at the pending answers
	parked  atomic.Bool   // the goroutine blocks, or is about to, and must be interrupted
	wakeups chan struct{} // interrupts a wait outside the socket
	short   shortWait
	call    call

	// in holds the received bytes in.buf.b[in.r:in.w] that are not handled yet.
	in struct {
		buf  *buffer
		r, w int
		full bool // the last read filled all it was given: more may be there
	}
	frame    frameState
	held     int64 // taken from the budget: charge of in.buf, and while a frame is handled what its decoded form may take
	earned   int   // size of the largest frame received whole, at most largestClass
	first    bool  // nothing was received whole yet
	hangup   bool  // the peer will send no more than what is underway
	mute     bool  // the peer closed and an answer was given up: nothing is written any more
	clientID string

	quietUntil time.Time // nothing is taken from the connection before (Reply.Mute); zero when it may be

	deferral   deferral
	prechecked *prechecked // nil if there is none
	rivals     rivals

	answers queue
	out     Payload
	outBuf  *buffer // backs out.Buf unless that grew
	unsent  int     // answers in out
	xfer    *transfer

	armed      time.Time // read deadline that is set, or an earlier one; zero if not known
	lastActive time.Time
	last       *ending // set once: nothing more is read or handled; the connection ends when the queue is empty
}

// frameState is what is known of the frame at the front of in.
type frameState struct {
	size     int  // 0: not known yet
	checked  bool // the start of its header is there and allowed
	fallback bool // ApiVersions at an unknown version
	token    bool // a SASL token without a header
	spilled  bool // it is received into a file
	key      int16
	decoded  int64 // what handling it takes from the budget; known once it is whole
	measured bool  // decoded is known
	short    int64 // what it lacks of the budget to go on
	waiting  bool  // for that
	waiter   budget.Waiter
	window   time.Time // start of the current stall window, later by the time in which nothing was read
	returned time.Time // end of the last blocking read
	received int       // bytes since window
}

func newConn(s *Server, nc net.Conn, l listener) *conn {
	c := &conn{srv: s, nc: nc, base: s.base, budget: &s.budget, first: true, lastActive: time.Now()}
	if l.protection != nil {
		c.guard = &guard{Protection: l.protection}
	}
	c.info = ConnInfo{ID: s.nextID.Add(1), Listener: l.name, Local: nc.LocalAddr(), Remote: nc.RemoteAddr(), conn: c}
	c.usage.open(&c.info, c.lastActive, c.guard != nil)
	c.setBuffers()
	c.wakeFn = c.wake
	c.frame.waiter.Wake = c.wakeFn
	c.ctx, c.cancel = context.WithCancel(s.base)
	c.plain = !c.attach(nc)
	c.wakeups = make(chan struct{}, 1)
	nc.SetWriteDeadline(c.lastActive.Add(min(s.cfg.IdleTimeout, s.stall))) //nolint:errcheck // fails when closed, and then the write does too
	return c
}

// setBuffers sizes the socket's buffers as configured. An error means a broken connection, which shows at the first read.
func (c *conn) setBuffers() {
	tcp, ok := c.nc.(*net.TCPConn)
	if !ok {
		return
	}
	if n := c.srv.cfg.SendBuffer; n > 0 {
		tcp.SetWriteBuffer(n) //nolint:errcheck // see above
	}
	if n := c.srv.cfg.ReceiveBuffer; n > 0 {
		tcp.SetReadBuffer(n) //nolint:errcheck // see above
	}
}

// serve runs the connection to its end. It returns false if another goroutine has taken over before that.
func (c *conn) serve() (ended bool) {
	for {
		if e := c.runRecovering(); e != nil {
			c.finish(cmp.Or(c.disconnected.Load(), e))
			return true
		}
		// A panic in a commit is not recovered, since it would leave every writer of that disk waiting.
		if !c.srv.takeover.commit(c) {
			return false
		}
	}
}

// runRecovering is run, with the handshake before the first call. A panic ends the connection.
func (c *conn) runRecovering() (e *ending) {
	defer func() {
		if p := recover(); p != nil {
			e = end(reasonPanic, fmt.Sprintf("%v\n%s", p, debug.Stack()))
		}
	}()
	if c.guard != nil && c.first {
		if e := c.establish(); e != nil {
			return e
		}
	}
	return c.run()
}

// run is the connection's loop: encode the responses that are ready, handle the requests that have arrived, then wait
// for more. It returns why the connection ends, or nil if serve should first commit the batches that were produced.
func (c *conn) run() *ending {
	for {
		if e := c.disconnected.Load(); e != nil {
			return e
		}
		c.unmute()
		if e := c.settle(); e != nil {
			return e
		}
		if c.stopping.Load() {
			if c.aborting.Load() {
				return end(reasonShutdown, "with answers outstanding")
			}
			if c.last == nil {
				c.last = end(reasonShutdown, "")
				continue // pending answers are asked with an ended context
			}
		}
		if c.last == nil {
			c.inspect()
		}
		if c.prechecked != nil && !c.expectsOverlap() {
			c.finishPrecheck()
			continue
		}
		if c.last != nil && c.answers.len() == 0 {
			if e := c.flush(); e != nil {
				return e
			}
			return c.last
		}
		if c.last != nil {
			c.drop()
		}
		if c.last == nil && c.frameReady() {
			if c.info.Session != nil {
				c.handleInSession()
			} else {
				c.handle()
			}
			continue
		}
		if c.answers.len() == 0 && len(c.out.sections) == 0 && c.prechecked == nil {
			c.usage.unanswered.Store(false)
		}
		if c.unsent == 0 && !c.moreToRead() && c.mayCommitHere() {
			return nil
		}
		if e := c.wait(); e != nil {
			return e
		}
	}
}

// frameReady reports whether a whole frame is there that may be handled now.
func (c *conn) frameReady() bool {
	f := &c.frame
	return c.whole() && !f.waiting && c.held >= f.decoded && c.mayHandle()
}

// whole reports whether all of the frame at the front of in is there.
func (c *conn) whole() bool {
	return (c.frame.size > 0 || c.frame.token) && c.in.w-c.in.r >= 4+c.frame.size
}

// mayHandle reports whether the answers that are outstanding allow the frame to be handled.
func (c *conn) mayHandle() bool {
	return !c.quiet() && c.answers.mayHandle(c.frame.key, c.srv.cfg.MaxPipeline) && !c.heldBack()
}

// muteFor takes nothing from the connection for d from now on, but for the rest of a frame that holds memory.
func (c *conn) muteFor(d time.Duration) {
	if until := time.Now().Add(d); d > 0 && until.After(c.quietUntil) {
		c.quietUntil = until
		c.vacate() // the start of the next frame holds none
	}
}

// quiet reports whether nothing is taken from the connection now. A frame that holds memory others may wait for is finished and handled first.
func (c *conn) quiet() bool {
	return !c.quietUntil.IsZero() && (c.frame.waiting || !c.takesMemory())
}

// unmute takes requests again when the time has come, or the peer has closed and would otherwise be kept.
func (c *conn) unmute() {
	if c.quietUntil.IsZero() {
		return
	}
	if now := time.Now(); c.hangup || !now.Before(c.quietUntil) {
		c.quietUntil, c.lastActive = time.Time{}, now
	}
}

// inspect looks at the front of the frame as soon as its bytes are there, so that what is not a request ends the connection before its
// body is read, and reserves the memory that it lacks. What is wrong with the frame sets c.last.
func (c *conn) inspect() {
	f := &c.frame
	have := c.in.w - c.in.r
	if f.size == 0 {
		if have < 4 {
			return
		}
		b := c.in.buf.b[c.in.r:c.in.w]
		if c.last = c.frameSize(b); c.last != nil {
			return
		}
		f.size = int(binary.BigEndian.Uint32(b))
		f.window, f.returned, f.received = c.lastActive, c.lastActive, 0
	}
	if !f.checked && have >= 4+minFrame {
		if c.last = c.checkFrame(); c.last != nil {
			return
		}
		f.checked = true
	}
	c.reserve()
}

// frameSize checks the length prefix at the start of b.
func (c *conn) frameSize(b []byte) *ending {
	if c.first {
		if e := otherProtocol(b); e != nil {
			return e
		}
	}
	size := int32(binary.BigEndian.Uint32(b))
	if c.guard != nil && c.guard.phase != LoggedIn {
		return c.loginFrameSize(size)
	}
	if size < minFrame || size > c.srv.cfg.MaxFrame && (!c.exempt || size > maxControlFrame) {
		e := end(reasonBadFrame, fmt.Sprintf("length %d, allowed are %d to %d (socket.request.max.bytes)", size, minFrame, c.srv.cfg.MaxFrame))
		if size >= minFrame {
			c.noteOversized(e, b)
		}
		return e
	}
	return nil
}

// checkFrame checks the request's API key and version, and the size limit of that API.
func (c *conn) checkFrame() *ending {
	if c.beginsKerberos() {
		c.first, c.frame.token = false, true
		return nil
	}
	if e := c.admit(); e != nil {
		return e
	}
	f := &c.frame
	h := c.header()
	f.key, f.fallback = h.key, false
	if c.restricted && !c.passGate(h.key) {
		c.setReset(true)
		return endBy(reasonRestricted, "", h.key, h.version)
	}
	low, high, ok := c.srv.cfg.Supports(h.key)
	var e *ending
	switch {
	case !ok:
		e = end(reasonUnsupported, "key is not supported")
	case (h.version < low || h.version > high) && h.key == keyAPIVersions:
		f.fallback = true
	case h.version < low || h.version > high:
		e = end(reasonUnsupported, fmt.Sprintf("version is not within %d to %d", low, high))
	}
	if e == nil && h.key != keyProduce && f.size > maxControlFrame {
		e = end(reasonBadFrame, fmt.Sprintf("length %d, requests without records have at most %d", f.size, maxControlFrame))
	}
	if e == nil {
		e = c.checkDecodable(h)
	}
	if e != nil {
		e.key, e.version = h.key, h.version
	}
	return e
}

// handle parses the first frame of c.in, which is complete, passes it to the Handler and queues the reply.
func (c *conn) handle() {
	c.first = false
	s := c.srv.slot()
	if c.frame.fallback {
		low, high, _ := c.srv.cfg.Supports(keyAPIVersions)
		s.req.Key, s.correlation = keyAPIVersions, c.header().correlation
		c.consume()
		c.place(s, Reply{Body: apiVersionsFallback{low, high}})
		return
	}
	if err := c.parseFront(s); err != nil {
		h := c.header()
		c.last = endBy(reasonUnparsable, err.Error(), h.key, h.version)
		c.last.noMemory = errors.Is(err, errNoMemory)
		c.consume()
		return
	}
	if c.trial != nil && !c.servesOnTrial(&s.req) {
		c.last = endBy(c.trial.exceeded, "", s.req.Key, s.req.Version)
		c.consume()
		return
	}
	c.srv.count.request(s.req.Key)
	c.usage.noteRequest(s.req.Key, s.req.Version, c.lastActive)
	if c.turnedAway(&s.req) {
		c.setReset(true)
		c.last = endBy(reasonRestricted, "", s.req.Key, s.req.Version)
		c.consume()
		return
	}
	if c.srv.cfg.Observe != nil {
		s.began = time.Now()
	}
	if c.overlap(s) {
		return
	}
	reply := c.dispatch(s)
	c.consume()
	if reply.Prioritize || reply.Exempt {
		c.fromBroker.Store(true)
	}
	if reply.Prioritize {
		c.prioritize()
	} else if reply.Exempt && !c.exempt {
		c.exemptFromLimits()
	}
	if c.exempt && !c.uncounted {
		c.stopCounting()
	}
	c.place(s, reply)
}

// dispatch calls the Handler.
func (c *conn) dispatch(s *slot) Reply {
	defer c.endCall(c.beginCall(s.req.Key))
	reply := c.srv.cfg.Handler.Handle(c.ctx, &s.req)
	c.deferral.noteHandled(s.req.Size)
	return reply
}
