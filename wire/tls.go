package wire

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"runtime/debug"
	"syscall"
	"time"

	"gregor/internal/sockerr"
)

const (
	// maxRecord is the most plaintext that a TLS record holds, and recordHeader the size of its header.
	maxRecord    = 16 << 10
	recordHeader = 5
	// tlsBurst is the most plaintext for one system call. tls.Conn would make one call for each record. Much larger
	// bursts would leave the CPU's cache between the copies.
	tlsBurst = 8 * maxRecord
	// blockingRead is the size of a read that holds its buffer while it waits.
	blockingRead = 2 << 10
	// farewellTimeout limits the wait for room in the socket for the last bytes of a connection.
	farewellTimeout = 100 * time.Millisecond
)

// withOverhead estimates the size of n bytes as TLS records.
func withOverhead(n int) int { return n + (n/maxRecord+1)*32 }

// transport is the net.Conn below a tls.Conn. It moves many records with one system call in both directions, and holds
// no buffer while the connection is idle. Write deadlines are renewed here, because a tls.Conn is useless after it
// has seen one pass.
type transport struct {
	net.Conn
	owner *conn
	conn  *tls.Conn // above

	// blocking says that Read waits for the socket. Otherwise it only hands out what conn.receiveRecords has read.
	blocking bool
	// starved says that tls.Conn has nothing more to return until the socket has.
	starved bool
	// handshaking says that the handshake has not ended, and handshakeBytes how much it has taken.
	handshaking    bool
	handshakeBytes int
	// answered says that the server has sent something, so the client may have seen its certificate.
	answered bool

	in       *buffer
	received []byte // the part of in that tls.Conn has not taken
	header   int    // how many bytes of the current record's header it has taken
	left     uint16 // how many bytes of that record's body it has not taken

	gathered []byte // records that will be written together; nil while they are written one by one
}

// errStarved is temporary, so tls.Conn keeps a partial record and goes on with it at the next Read.
const errStarved = syscall.EAGAIN

// handshake puts TLS on the connection. It runs on a goroutine of its own, so that the large stack that the key
// exchange needs does not stay with the connection.
func (c *conn) handshake() *ending {
	t := &transport{Conn: c.nc, owner: c, blocking: true, handshaking: true}
	t.conn = tls.Server(t, c.guard.TLS)
	c.tls = t
	result := make(chan *ending)
	go func() {
		defer func() {
			if p := recover(); p != nil {
				result <- end(reasonPanic, fmt.Sprintf("%v\n%s", p, debug.Stack()))
			}
		}()
		result <- c.handshakeEnding(t.conn.HandshakeContext(c.ctx))
	}()
	e := <-result
	t.blocking, t.handshaking = c.plain, false
	return e
}

// handshakeEnding returns nil for a handshake that succeeded.
func (c *conn) handshakeEnding(err error) *ending {
	var notTLS tls.RecordHeaderError
	switch {
	case err == nil:
		return nil
	case c.base.Err() != nil:
		return end(reasonShutdown, "during the TLS handshake")
	case errors.Is(err, net.ErrClosed), isHangup(err) && !c.tls.answered:
		return end(reasonPeerClosed, "before the TLS handshake") // as health checks of the port do
	case isHangup(err):
		// No login was tried. Some clients leave like this, without an alert, when they reject the certificate.
		return end(reasonHandshakeLeft, "the client is a check of the port, or it does not trust the broker's certificate: "+trustFix)
	case errors.As(err, &notTLS) && notTLS.Conn != nil:
		// No alert is sent: a Java client would read it as the length of a frame of 350 MB (KAFKA-4090).
		if e := otherProtocol(notTLS.RecordHeader[:]); e != nil && e.reason == reasonHTTP {
			return e
		}
		return end(reasonPlaintext, "the client does not use TLS: set its security.protocol to SSL or SASL_SSL, as the listener has it")
	}
	err = explainDistrust(err)
	if c.guard.HandshakeFailed != nil {
		c.guard.HandshakeFailed(&c.info, err)
	}
	return end(reasonHandshake, err.Error())
}

func isHangup(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) ||
		errors.Is(err, sockerr.Reset) || errors.Is(err, sockerr.Aborted)
}

const trustFix = "give it the certificate of the broker's authority, with ssl.truststore.location in Java or " +
	"ssl.ca.location in librdkafka, and let it connect by a name that is in the broker's certificate"

// explainDistrust adds the cause and the fix to the errors that a client causes by rejecting the broker's certificate.
// Package tls does not export its alerts, so they are known by their texts.
func explainDistrust(err error) error {
	switch err.Error() {
	case "local error: tls: bad record MAC":
		// With TLS 1.3, OpenSSL sends its alert in the clear when the server already expects encryption.
		return errors.New("the client has ended the handshake, most likely because it does not trust the broker's " +
			"certificate: " + trustFix)
	case "remote error: tls: unknown certificate authority", "remote error: tls: unknown certificate",
		"remote error: tls: bad certificate":
		return fmt.Errorf("the client does not trust the broker's certificate (%w): %s", err, trustFix)
	}
	return err
}

// Read gives tls.Conn at most the rest of one record. Its input buffer never shrinks, and would grow to several
// records if it could read ahead.
func (t *transport) Read(p []byte) (int, error) {
	if len(t.received) == 0 {
		if !t.blocking {
			return 0, errStarved
		}
		n, err := t.Conn.Read(t.room(blockingRead))
		if t.filled(n); n == 0 {
			return 0, err
		}
	}
	n := copy(p, t.received[:t.restOfRecord(t.received[:min(len(p), len(t.received))])])
	if t.received = t.received[n:]; len(t.received) == 0 {
		t.release()
	}
	if t.handshaking {
		if t.handshakeBytes += n; t.handshakeBytes > maxHandshakeBytes {
			return 0, fmt.Errorf("the client's TLS handshake has more than %d bytes; give it a shorter certificate chain",
				maxHandshakeBytes)
		}
	}
	return n, nil
}

// restOfRecord returns how many bytes of b belong to the current record, and counts them as taken.
func (t *transport) restOfRecord(b []byte) (n int) {
	for ; t.header < recordHeader; t.header++ {
		if n == len(b) {
			return n
		}
		t.left = t.left<<8 | uint16(b[n]) // the header ends with the length
		n++
	}
	body := min(len(b)-n, int(t.left))
	if t.left -= uint16(body); t.left == 0 {
		t.header = 0
	}
	return n + body
}

// room returns n bytes to read from the socket into. Filled must follow.
func (t *transport) room(n int) []byte {
	t.in = t.owner.srv.buffers.get(n)
	return t.in.b[:n]
}

// filled takes the number of bytes that were read into room.
func (t *transport) filled(n int) {
	if n <= 0 {
		t.release()
		return
	}
	t.received, t.starved, t.owner.first = t.in.b[:n], false, false
}

func (t *transport) release() {
	t.owner.srv.buffers.put(t.in)
	t.in, t.received = nil, nil
}

// readAhead is how many bytes to ask the socket for: the rest of a large frame, but no more than the buffer that the
// budget has granted to it.
func (c *conn) readAhead() int {
	missing := 4 + c.frame.size - (c.in.w - c.in.r)
	return withOverhead(max(chunkSize, min(missing, c.bufferSize(), tlsBurst)))
}

// decrypt fills dst from the records that were received.
func (t *transport) decrypt(dst []byte) (n int, err error) {
	for n < len(dst) && err == nil {
		var more int
		more, err = t.conn.Read(dst[n:])
		n += more
	}
	if t.starved = err == errStarved; t.starved || n > 0 { // tls.Conn repeats any other error at the next call
		return n, nil
	}
	return 0, err
}

// Write takes records from tls.Conn.
func (t *transport) Write(records []byte) (int, error) {
	if t.gathered != nil {
		t.gathered = append(t.gathered, records...)
	} else if err := t.owner.writeSocket(records); err != nil {
		return 0, err
	}
	t.answered = true
	return len(records), nil
}

// encrypt sends b.
func (t *transport) encrypt(b []byte) error {
	if len(b) <= maxRecord {
		_, err := t.conn.Write(b)
		return err
	}
	buf := t.owner.srv.buffers.get(withOverhead(min(len(b), tlsBurst)))
	defer t.owner.srv.buffers.put(buf)
	for len(b) > 0 {
		t.gathered = buf.b[:0]
		n, err := t.conn.Write(b[:min(len(b), tlsBurst)])
		records := t.gathered
		t.gathered, b = nil, b[n:]
		if err == nil {
			err = t.owner.writeSocket(records)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// closeNotify returns the alert that announces the end, or nothing if the handshake has not succeeded.
func (t *transport) closeNotify() []byte {
	t.gathered = []byte{}
	t.conn.CloseWrite() //nolint:errcheck // see above
	return t.gathered
}

// farewell sends the last bytes of a connection, if the peer takes them at once.
func (c *conn) farewell(e *ending) {
	if c.guard != nil && c.guard.phase == Rejected {
		c.srv.pause(min(c.guard.FailureDelay, rejectionLinger))
	}
	var last []byte
	switch {
	case e.reason == reasonSlowReader, e.reason == reasonConnError, e.reason == reasonPanic, c.resetting:
	case c.tls != nil:
		last = c.tls.closeNotify()
	case e.reason == reasonTLS:
		// Any text makes a TLS client report the cause at once. After a mere close, Java's waits for its timeout.
		last = []byte("This Kafka listener does not use TLS.\n")
	}
	if len(last) > 0 {
		c.nc.SetWriteDeadline(time.Now().Add(farewellTimeout)) //nolint:errcheck // fails when closed, as the write does
		c.nc.Write(last)                                       //nolint:errcheck // the connection ends either way
	}
}

// packer copies the parts of a response into one buffer, so that every TLS record but the last is full, however small
// the sections are.
type packer struct {
	to  *transport
	buf []byte
	n   int
}

// sendPacked sends out, which has so many bytes in sections, over TLS.
func (c *conn) sendPacked(sectionBytes int) error {
	size := min(len(c.out.Buf)+sectionBytes, tlsBurst)
	// A burst takes its size twice, as plaintext and as records, for as long as the peer takes to read. When too many
	// do, the others send record by record, which costs more system calls but never waits.
	if cost := 2 * int64(size); size > maxRecord && c.srv.bursts.Take(cost) {
		defer c.srv.bursts.Release(cost)
	} else {
		size = min(size, maxRecord)
	}
	buf := c.srv.buffers.get(size)
	defer c.srv.buffers.put(buf)
	p := packer{to: c.tls, buf: buf.b[:size]}
	if err := c.sendParts(p.bytes, p.section); err != nil || p.n == 0 {
		return err
	}
	return c.tls.encrypt(p.buf[:p.n])
}

func (p *packer) bytes(b []byte) error {
	for len(b) > 0 {
		n := copy(p.buf[p.n:], b)
		b = b[n:]
		if err := p.advance(n); err != nil {
			return err
		}
	}
	return nil
}

func (p *packer) section(s *Section) error {
	for done := 0; done < s.Len; {
		n := min(len(p.buf)-p.n, s.Len-done)
		if err := readSection(s, p.buf[p.n:p.n+n], done); err != nil {
			return err
		}
		done += n
		if err := p.advance(n); err != nil {
			return err
		}
	}
	return nil
}

// advance counts n more bytes in the buffer, and sends it when it is full.
func (p *packer) advance(n int) error {
	if p.n += n; p.n < len(p.buf) {
		return nil
	}
	p.n = 0
	return p.to.encrypt(p.buf)
}
