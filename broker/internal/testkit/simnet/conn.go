package simnet

import (
	"bytes"
	"io"
	"net"
	"os"
	"syscall"
	"time"
)

// conn is one end of a connection. Only one goroutine may read from it at a time.
type conn struct {
	host *Host
	port uint16
	peer *conn
	// dialled is true for the end that has opened the connection.
	dialled bool

	inbox    []packet
	closed   bool
	deadline time.Time // of reads
	reading  bool
	// alarm is all that a reader waits for, so that a packet wakes it only once, when it arrives.
	alarm *time.Timer
}

// packet is the data of one write, or the end of the connection if it has none.
type packet struct {
	data    []byte
	arrival time.Time
}

// connect returns the first end of a new connection.
func connect(from *Host, fromPort uint16, to *Host, toPort uint16) *conn {
	a := &conn{host: from, port: fromPort, dialled: true, alarm: time.NewTimer(0)}
	b := &conn{host: to, port: toPort, alarm: time.NewTimer(0), peer: a}
	a.peer = b
	from.network.conns[a], from.network.conns[b] = struct{}{}, struct{}{}
	return a
}

func (c *conn) Read(p []byte) (int, error) {
	mu := &c.host.network.mu
	mu.Lock()
	defer mu.Unlock()
	for {
		now := time.Now()
		if at := c.readyAt(now); !at.IsZero() && !at.After(now) {
			return c.take(p, now)
		}
		c.reading = true
		c.wakeReader()
		mu.Unlock()
		<-c.alarm.C
		mu.Lock()
		c.reading = false
	}
}

// readyAt returns when a read will have a result, or zero if it waits for something else than time.
func (c *conn) readyAt(now time.Time) time.Time {
	switch {
	case c.closed:
		return now
	case !c.linked():
	case len(c.inbox) > 0:
		if arrival := c.inbox[0].arrival; c.deadline.IsZero() || arrival.Before(c.deadline) {
			return arrival
		}
	case c.peer.host.state == killed:
		return now
	}
	return c.deadline
}

// linked reports whether the next packet reaches this end.
func (c *conn) linked() bool {
	from, to := c.peer.host, c.host
	client, server := from, to
	if c.dialled {
		client, server = to, from
	}
	stops := DropAll
	if len(c.inbox) > 0 && len(c.inbox[0].data) > mtu {
		stops |= DropLarge
	}
	n := to.network
	return to.state == running && from.state != poweredOff && !n.has(from, to, stops) && !n.has(client, server, Firewall)
}

func (c *conn) wakeReader() {
	if !c.reading {
		return
	}
	now := time.Now()
	if at := c.readyAt(now); at.IsZero() {
		c.alarm.Stop()
	} else {
		c.alarm.Reset(at.Sub(now))
	}
}

// take returns the result of a read that is ready.
func (c *conn) take(p []byte, now time.Time) (int, error) {
	switch {
	case c.closed:
		return 0, opError("read", net.ErrClosed)
	case !c.deadline.IsZero() && !c.deadline.After(now):
		return 0, opError("read", os.ErrDeadlineExceeded)
	case len(c.inbox) == 0:
		return 0, opError("read", syscall.ECONNRESET)
	case c.inbox[0].data == nil:
		return 0, io.EOF
	}
	first := &c.inbox[0]
	n := copy(p, first.data)
	if first.data = first.data[n:]; len(first.data) == 0 {
		c.inbox = append(c.inbox[:0], c.inbox[1:]...)
	}
	return n, nil
}

func (c *conn) Write(p []byte) (int, error) {
	c.host.network.mu.Lock()
	defer c.host.network.mu.Unlock()
	if c.closed {
		return 0, opError("write", net.ErrClosed)
	}
	if len(p) > 0 {
		c.send(bytes.Clone(p))
	}
	return len(p), nil
}

func (c *conn) send(data []byte) {
	if to := c.peer; c.host.state == running && !to.closed {
		n := c.host.network
		delay := n.delay()
		if n.has(c.host, to.host, Lossy) {
			delay += n.retransmissions(len(data))
		}
		to.inbox = append(to.inbox, packet{data, time.Now().Add(delay)})
		if len(to.inbox) == 1 {
			to.wakeReader()
		}
	}
}

func (c *conn) Close() error {
	c.host.network.mu.Lock()
	defer c.host.network.mu.Unlock()
	if c.closed {
		return opError("close", net.ErrClosed)
	}
	c.close()
	return nil
}

func (c *conn) close() {
	c.send(nil)
	c.closed, c.inbox = true, nil
	c.wakeReader()
	delete(c.host.network.conns, c)
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.host.network.mu.Lock()
	defer c.host.network.mu.Unlock()
	c.deadline = t
	c.wakeReader()
	return nil
}

func (c *conn) SetDeadline(t time.Time) error    { return c.SetReadDeadline(t) }
func (c *conn) SetWriteDeadline(time.Time) error { return nil }
func (c *conn) LocalAddr() net.Addr              { return c.host.addr(c.port) }
func (c *conn) RemoteAddr() net.Addr             { return c.peer.LocalAddr() }

func opError(op string, err error) error { return &net.OpError{Op: op, Net: "tcp", Err: err} }
