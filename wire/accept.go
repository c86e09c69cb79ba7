package wire

import (
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"time"

	"gregor/internal/limits/backoff"
)

const (
	acceptBackoffMin = 5 * time.Millisecond
	acceptBackoffMax = time.Second
)

// acceptLoop accepts until the server stops. It never gives up on an error of Accept, since most pass (too many open files).
func (s *Server) acceptLoop(l listener) {
	defer s.running.Done()
	var retry backoff.Backoff
	for {
		nc, err := l.Accept()
		switch {
		case err == nil:
			retry.Reset()
			if !s.admit(nc, l) {
				return
			}
		case s.stopping.Load() || errors.Is(err, net.ErrClosed):
			return
		default:
			delay := retry.Next(acceptBackoffMin, acceptBackoffMax)
			s.log.Error("accept failed, trying again", "listener", l.name, "addr", l.Addr().String(), "error", err, "backoff", delay,
				"fix", "if files ran out, raise the limit of open files (ulimit -n)")
			if !s.pause(delay) {
				return
			}
		}
	}
}

// pause waits, unless the server stops first.
func (s *Server) pause(d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-s.quit:
		return false
	}
}

// admit starts the goroutine of an accepted connection within the limits. It returns false when the server or the listener stops.
// At MaxConns it waits for a place, as Kafka does: later clients stay in the kernel's queue and are served when others leave.
// With an adminRecognizer it never waits, because a broker or an operator may be next in that queue.
// Above MaxConnsPerIP the connection is closed, unless it may be another broker's.
func (s *Server) admit(nc net.Conn, l listener) bool {
	s.count.accepted.Add(1)
	ip := addrOf(nc.RemoteAddr())
	var onTrial *trial
	limit, within := s.enterIP(ip)
	if !within {
		onTrial = s.offerTrial(l.name, ip, reasonPerIP)
	}
	if !within && onTrial == nil {
		s.refuse(nc, reasonPerIP, slog.Int("limit", limit))
		return true
	}
	if s.cfg.Pace != nil {
		if d := s.cfg.Pace(l.name); d > 0 && !s.pause(d) {
			s.leaveIP(ip)
			reset(nc) // the server stops
			return false
		}
	}
	if s.cfg.Delay != nil && within {
		if d := s.cfg.Delay(ip); d > 0 {
			if onTrial = s.offerTrial(l.name, ip, reasonRate); onTrial == nil {
				s.closeLater(nc, ip, d)
				return true
			}
		}
	}
	placed := s.cfg.MayBeFromAdmin == nil || s.tryPlace(l.name)
	if !placed && onTrial == nil {
		if onTrial = s.offerReserve(l.name, ip); onTrial == nil {
			s.refuse(nc, reasonMaxConns, slog.String("listener", l.name))
			return true
		}
	}
	if s.cfg.MayBeFromAdmin == nil && !s.enter(l.name) {
		s.leaveIP(ip)
		reset(nc) // the server stops
		return false
	}
	c := newConn(s, nc, l)
	c.placed.Store(placed)
	c.setReset(true)
	s.mu.Lock()
	if s.stopping.Load() || !slices.Contains(s.listeners, l) {
		s.mu.Unlock()
		c.leavePlaces()
		nc.Close() //nolint:errcheck // the server or the listener stops
		return false
	}
	s.conns[c] = l
	if s.gate != nil {
		s.gate.add(c)
	}
	if !c.plain && !s.watching {
		s.watching = true
		s.running.Go(s.watchCalls)
	}
	s.running.Add(1)
	s.mu.Unlock()
	s.count.connections.Add(1)
	if onTrial != nil {
		c.beginTrial(onTrial)
	}
	go s.serveConn(c)
	return true
}

// refuse closes a connection that counts only for its address so far.
func (s *Server) refuse(nc net.Conn, why reason, detail slog.Attr) {
	s.leaveIP(addrOf(nc.RemoteAddr()))
	s.count.closed[why].Add(1)
	s.quiet.warn(why, "connection refused", slog.String("peer", nc.RemoteAddr().String()), detail)
	if tcp, ok := nc.(*net.TCPConn); ok && why == reasonMaxConns {
		tcp.SetLinger(0) //nolint:errcheck // see setReset
	}
	nc.Close() //nolint:errcheck // refused anyway
}

// serveConn runs a connection and removes it when it has ended, unless another goroutine takes it over.
func (s *Server) serveConn(c *conn) {
	if !c.serve() {
		return
	}
	defer s.running.Done()
	s.mu.Lock()
	delete(s.conns, c)
	if s.gate != nil {
		s.gate.remove(c)
	}
	if c.exempt {
		s.exempted--
	}
	s.mu.Unlock()
	if c.orphan != nil {
		s.releaseOrphan(c.orphan)
		return
	}
	c.stopBeingOpen()
}

// stopBeingOpen takes a connection whose socket is closed out of the Limits and the statistics.
func (c *conn) stopBeingOpen() {
	c.endTrial()
	if !c.uncounted {
		c.uncounted = true
		c.leavePlaces()
	}
	c.usage.closed.Store(true)
	c.srv.count.connections.Add(-1) // last: who sees it gone may take its place
}

// closeLater ends a connection of an address that makes too many, after a delay: an immediate end would be answered by the next attempt.
func (s *Server) closeLater(nc net.Conn, ip netip.Addr, d time.Duration) {
	s.count.closed[reasonRate].Add(1)
	s.quiet.warn(reasonRate, "connection refused", slog.String("peer", nc.RemoteAddr().String()), slog.Duration("after", d))
	s.running.Add(1) // the listener's own keeps it from ending before
	go func() {
		defer s.running.Done()
		s.pause(d)
		nc.Close() //nolint:errcheck // refused anyway
		s.leaveIP(ip)
	}()
}

// enter takes a place among MaxConns and those of the listener, and waits for one if need be.
func (s *Server) enter(listener string) bool {
	for warned := false; ; warned = true {
		wait, limit := s.place(listener)
		if wait == nil {
			return true
		}
		if !warned {
			s.quiet.warn(reasonMaxConns, "new connections wait", slog.String("listener", listener), slog.Int("limit", limit))
		}
		select {
		case <-wait:
		case <-s.quit:
			return false
		}
	}
}

// addrOf is the address without port; the zero Addr stands for whatever is not IP.
func addrOf(a net.Addr) netip.Addr {
	if t, ok := a.(*net.TCPAddr); ok {
		return t.AddrPort().Addr().Unmap().WithZone("")
	}
	return netip.Addr{}
}

// reset ends a connection that was never served in the way after which clients try again; see setReset.
func reset(nc net.Conn) {
	if tcp, ok := nc.(*net.TCPConn); ok {
		tcp.SetLinger(0) //nolint:errcheck // fails when closed
	}
	nc.Close() //nolint:errcheck // it ends either way
}
