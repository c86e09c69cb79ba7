package wire

import "golang.org/x/sys/unix"

// peerHasClosed may be called from any goroutine. It is false once the socket is closed.
func (c *conn) peerHasClosed() (closed bool) {
	if c.sock.raw == nil {
		return false
	}
	_ = c.sock.raw.Control(func(fd uintptr) {
		ready, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}, 0)
		closed = err == nil && ready > 0
	})
	return closed
}

// drainSocket returns what a peer has sent before it closed. If that is more than limit, it returns only the size.
func (c *conn) drainSocket(limit int64) (unread []byte, lost int) {
	_ = c.sock.raw.Control(func(fd uintptr) {
		size, _ := unix.IoctlGetInt(int(fd), unix.SIOCINQ)
		if int64(size) > limit {
			lost = size
			return
		}
		unread = make([]byte, 0, size)
		for len(unread) < size {
			n, _ := readSocket(fd, unread[len(unread):size])
			if n <= 0 {
				return
			}
			unread = unread[:len(unread)+n]
		}
	})
	return unread, lost
}
