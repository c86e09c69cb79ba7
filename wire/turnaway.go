package wire

import (
	"maps"
	"net"
	"slices"
)

// TurnAway sends clients to other servers, until it is called with nil. A request that match accepts ends its
// connection without a response. Connections that wait for a response are closed now if their latest request matches,
// even if the Handler has not returned; such a request has only its Key and Conn.SoftwareName. TurnAway does not wait.
func (s *Server) TurnAway(match func(*Request) bool) {
	if match == nil {
		s.turnAway.Store(nil)
		return
	}
	// A request is noted before it is checked, so it is either rejected or found below.
	s.turnAway.Store(&match)
	s.mu.Lock()
	conns := slices.Collect(maps.Keys(s.conns))
	s.mu.Unlock()
	for _, c := range conns {
		if !c.usage.unanswered.Load() {
			continue
		}
		if used := c.usage.snapshot(); match(&Request{Key: used.LastKey, Conn: &ConnInfo{SoftwareName: used.SoftwareName}}) {
			if tcp, ok := c.nc.(*net.TCPConn); ok {
				tcp.SetLinger(0) //nolint:errcheck // see setReset
			}
			go c.abort() // Close waits for a sendfile in progress, whose disk may hang
		}
	}
}

// TurnAway is Disconnect for a client that is not at fault and should try another server.
func (c *ConnInfo) TurnAway(cause error) {
	if c == nil || c.conn == nil {
		return
	}
	if tcp, ok := c.conn.nc.(*net.TCPConn); ok {
		tcp.SetLinger(0) //nolint:errcheck // see setReset
	}
	c.Disconnect(cause)
}

// abort closes the connection from another goroutine.
func (c *conn) abort() {
	c.aborting.Store(true)
	c.stopping.Store(true)
	c.nc.Close() //nolint:errcheck // ends what blocks; the connection's goroutine reports the end
	c.wake()     // for one that waits outside of the socket
}

// turnedAway reports whether a request must end its connection.
func (c *conn) turnedAway(req *Request) bool {
	match := c.srv.turnAway.Load()
	return match != nil && (*match)(req)
}
