package wire

// minPrecheckBytes is the size from which the work on a request outweighs waking another thread.
const minPrecheckBytes = 32 << 10

// Precheck is the part of the work on a Produce request that needs only the CPU and changes no state.
type Precheck interface {
	// Run is called on a goroutine of its own, while the connection handles the previous request and reads the next.
	// It has returned before the Handler gets the request.
	Run()
}

// prechecked is a request that has left the connection's buffer and is not handled yet. A connection handles it before
// any other request, and before it waits for more.
type prechecked struct {
	slot *slot
	buf  *buffer
	held int64 // of the budget
	// done is closed when the Precheck has returned.
	done chan struct{}
}

// rivals estimates how many connections are sending large Produce requests. If they can keep the cores busy by
// themselves, a Precheck would only add the cost of its hand-over.
type rivals struct {
	last    uint64  // Server.largeProduces after the connection's previous one
	average float64 // of the server's requests for each of the connection's own
}

// note counts a large request, and reports whether there is a second core for the connection.
func (r *rivals) note(s *Server) bool {
	const smoothing = 16
	count, cores := s.largeProduces.Add(1), float64(s.cores)
	if r.last == 0 {
		r.average = cores
	} else {
		r.average += (min(float64(count-r.last), smoothing*cores) - r.average) / smoothing
	}
	r.last = count
	return r.average < cores/2+0.25
}

// expectsOverlap reports whether the next frame is there or arriving, and may be prechecked too.
func (c *conn) expectsOverlap() bool {
	return c.last == nil && c.frame.mayPrecheck() && (c.frameReady() || c.moreToRead())
}

func (f *frameState) mayPrecheck() bool {
	return f.checked && f.key == keyProduce && f.size >= minPrecheckBytes && !f.waiter.Favored() && !f.spilled
}

// overlap starts the Precheck of s, the parsed frame at the front of in, and meanwhile handles the previous request. If
// it returns false, s is still to be handled.
func (c *conn) overlap(s *slot) bool {
	if c.srv.cfg.Precheck == nil || !c.frame.mayPrecheck() {
		return false
	}
	previous := c.prechecked
	c.prechecked = nil
	spareCore := c.rivals.note(c.srv)
	nextHasBegun := c.in.w-c.in.r > 4+c.frame.size
	started := spareCore && (previous != nil || nextHasBegun) && c.startPrecheck(s)
	if previous != nil {
		c.handlePrechecked(previous)
	}
	return started
}

func (c *conn) startPrecheck(s *slot) bool {
	srv := c.srv
	work := srv.cfg.Precheck(&s.req)
	if work == nil {
		return false
	}
	p := &prechecked{slot: s, buf: c.in.buf, held: c.held, done: make(chan struct{})}
	next := p.buf.b[c.in.r+4+c.frame.size : c.in.w]
	c.in.buf, c.held = srv.buffers.get(len(next)), 0
	c.in.r, c.in.w = 0, copy(c.in.buf.b, next)
	c.endFrame()
	c.prechecked = p
	go func() {
		defer close(p.done)
		// After a panic the Handler does the work again, and its panic ends only this connection.
		defer func() { _ = recover() }()
		work.Run()
		s.req.Prechecked = work
	}()
	return true
}

// finishPrecheck handles the prechecked request.
func (c *conn) finishPrecheck() {
	p := c.prechecked
	c.prechecked = nil
	c.handlePrechecked(p)
}

func (c *conn) handlePrechecked(p *prechecked) {
	defer c.budget.Release(p.held)
	<-p.done
	reply := c.dispatch(p.slot)
	c.srv.buffers.put(p.buf)
	c.place(p.slot, reply)
}

// dropPrechecked gives up the prechecked request of a connection that has ended, if there is one.
func (c *conn) dropPrechecked() {
	if p := c.prechecked; p != nil {
		c.prechecked = nil
		<-p.done
		c.srv.buffers.put(p.buf)
		c.budget.Release(p.held)
	}
}
