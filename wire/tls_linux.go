package wire

import (
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// receiveTLS is receive for a connection with TLS. It waits for the socket outside tls.Conn, without a buffer.
func (c *conn) receiveTLS(block bool) (int, error) {
	t, s := c.tls, &c.sock
	for {
		if t.starved {
			s.block, s.err = block, nil
			if err := c.callRead(); err != nil {
				return 0, err
			}
			if s.err != nil {
				return 0, s.err
			}
		}
		dst := c.room()
		if dst == nil {
			c.in.full = false
			return 0, nil // inspect asks for what is short
		}
		n, err := t.decrypt(dst)
		if n > 0 || err != nil {
			c.in.full = n > 0 && (c.in.full || !t.starved)
			return n, err
		}
	}
}

// tryReadRecords takes the place of tryRead.
func (c *conn) tryReadRecords(fd uintptr) bool {
	s := &c.sock
	dst := c.tls.room(c.readAhead())
	n, err := c.readBytes(fd, dst)
	c.tls.filled(n)
	c.in.full = n == len(dst)
	switch {
	case err == unix.EAGAIN:
		c.frame.short = 0
		c.vacate()
		if s.block {
			return false
		}
		s.err = errAgain
	case err != nil:
		s.err = os.NewSyscallError("read", err)
	case n == 0:
		s.err = io.EOF
	}
	return true
}
