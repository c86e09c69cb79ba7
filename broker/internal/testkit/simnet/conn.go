package simnet

import (
	"bytes"
	"errors"
	"io"
	"math"
	"net"
	"os"
	"sync"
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

	unread        int // the bytes in inbox
	writeDeadline time.Time
	// writing keeps the parts of two writes apart.
	writing bool
	// writable is signalled when a write that waits may go on.
	writable sync.Cond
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
	a.writable.L, b.writable.L = &from.network.mu, &from.network.mu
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
	c.unread -= n
	c.peer.writable.Broadcast()
	if first.data = first.data[n:]; len(first.data) == 0 {
		c.inbox = append(c.inbox[:0], c.inbox[1:]...)
	}
	return n, nil
}

func (c *conn) Write(p []byte) (written int, err error) {
	c.host.network.mu.Lock()
	defer c.host.network.mu.Unlock()
	for c.writing {
		c.writable.Wait()
	}
	c.writing = true
	defer func() {
		c.writing = false
		c.writable.Broadcast()
	}()
	for !c.closed {
		if size := min(len(p)-written, c.room()); size > 0 {
			c.send(bytes.Clone(p[written : written+size]))
			written += size
		}
		if written == len(p) {
			return written, nil
		}
		if !c.awaitRoom() {
			return written, opError("write", os.ErrDeadlineExceeded)
		}
	}
	return written, opError("write", net.ErrClosed)
}

// room returns how many bytes can be written now. What nobody will read takes no room.
func (c *conn) room() int {
	size := c.host.network.bufferSize
	if size == 0 || c.peer.closed || c.host.state != running || c.peer.host.state == killed {
		return math.MaxInt
	}
	return size - c.peer.unread
}

// awaitRoom waits until a write should look at its room again. It reports false if the deadline has passed.
func (c *conn) awaitRoom() bool {
	if !c.writeDeadline.IsZero() {
		remaining := time.Until(c.writeDeadline)
		if remaining <= 0 {
			return false
		}
		defer time.AfterFunc(remaining, c.wakeWriter).Stop()
	}
	c.writable.Wait()
	return true
}

func (c *conn) wakeWriter() {
	c.host.network.mu.Lock()
	defer c.host.network.mu.Unlock()
	c.writable.Broadcast()
}

func (c *conn) send(data []byte) {
	if to := c.peer; c.host.state == running && !to.closed {
		n := c.host.network
		delay := n.delay()
		if n.has(c.host, to.host, Lossy) {
			delay += n.retransmissions(len(data))
		}
		to.unread += len(data)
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
	c.writable.Broadcast()
	c.peer.writable.Broadcast()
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

func (c *conn) SetWriteDeadline(t time.Time) error {
	c.host.network.mu.Lock()
	defer c.host.network.mu.Unlock()
	c.writeDeadline = t
	c.writable.Broadcast()
	return nil
}

func (c *conn) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

func (c *conn) LocalAddr() net.Addr  { return c.host.addr(c.port) }
func (c *conn) RemoteAddr() net.Addr { return c.peer.LocalAddr() }

func opError(op string, err error) error { return &net.OpError{Op: op, Net: "tcp", Err: err} }
