package bare

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"runtime"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"gregor/compat/bench/internal/disk"
)

const (
	idleMillis = 100 // without a request, after which waiting fetches get an empty response
	readBytes  = 64 << 10
)

// Server is a running server.
type Server struct {
	Addr string

	thread   int
	dir      string
	syncs    bool
	listener *os.File
	shared   *disk.Probe
	stopping atomic.Bool
	ended    chan error

	polled     []unix.PollFd // the listener, and then conns
	conns      []*conn
	partitions map[int32]*partition
	unsynced   int // bytes
}

type conn struct {
	fd      int
	in, out []byte
	waiting *partition // of a fetch that has no response yet
	offset  int64
}

// Start listens on the loopback address, and keeps its files in dir. Unless it syncs, it makes no durable write.
func Start(dir string, syncs bool) (*Server, error) {
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return nil, err
	}
	defer listener.Close() // File makes a copy
	s := &Server{
		Addr: listener.Addr().String(), dir: dir, syncs: syncs, ended: make(chan error), partitions: map[int32]*partition{},
	}
	if s.listener, err = listener.File(); err != nil {
		return nil, err
	}
	if s.shared, err = disk.NewProbe(dir); err != nil {
		return nil, errors.Join(err, s.listener.Close())
	}
	s.polled = []unix.PollFd{{Fd: int32(s.listener.Fd()), Events: unix.POLLIN}}
	thread := make(chan int)
	go func() {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		thread <- unix.Gettid()
		var err error
		for err == nil && !s.stopping.Load() {
			err = s.round()
		}
		s.ended <- errors.Join(err, s.release())
	}()
	s.thread = <-thread
	return s, nil
}

// CPU returns the processor time of the server's thread.
func (s *Server) CPU() (cpu time.Duration, err error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/self/task/%d/schedstat", s.thread))
	if err == nil {
		_, err = fmt.Sscan(string(text), &cpu)
	}
	return cpu, err
}

// Close stops the server, and returns the error that has stopped it earlier, if any.
func (s *Server) Close() error {
	s.stopping.Store(true)
	return <-s.ended
}

func (s *Server) release() error {
	err := errors.Join(s.listener.Close(), s.shared.Close())
	for _, c := range s.conns {
		err = errors.Join(err, unix.Close(c.fd))
	}
	for _, p := range s.partitions {
		err = errors.Join(err, p.file.Close(), os.Remove(p.file.Name()))
	}
	return err
}

func (s *Server) round() error {
	ready, err := unix.Poll(s.polled, idleMillis)
	if err == unix.EINTR {
		return nil
	}
	for i, c := range s.conns {
		if err == nil && s.polled[1+i].Revents != 0 {
			err = s.receive(c, &s.polled[1+i])
		}
	}
	if err == nil && s.polled[0].Revents != 0 {
		err = s.accept()
	}
	if err == nil && s.syncs && s.unsynced > 0 {
		err = s.shared.Write(s.unsynced)
		s.unsynced = 0
	}
	if err != nil {
		return err
	}
	return s.respond(ready == 0)
}

func (s *Server) accept() error {
	fd, _, err := unix.Accept4(int(s.polled[0].Fd), unix.SOCK_CLOEXEC)
	if err != nil {
		return os.NewSyscallError("accept", err)
	}
	s.conns = append(s.conns, &conn{fd: fd, in: make([]byte, 0, readBytes)})
	s.polled = append(s.polled, unix.PollFd{Fd: int32(fd), Events: unix.POLLIN})
	return unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1)
}

// receive handles the whole requests that c has sent.
func (s *Server) receive(c *conn, polled *unix.PollFd) error {
	n, _ := unix.Read(c.fd, c.in[len(c.in):readBytes])
	if n <= 0 { // the client has gone
		polled.Fd, c.waiting = -1, nil
		return nil
	}
	rest := c.in[:len(c.in)+n]
	for len(rest) >= 4 && len(rest) >= 4+int(binary.BigEndian.Uint32(rest)) {
		end := 4 + binary.BigEndian.Uint32(rest)
		if err := s.handle(c, rest[4:end]); err != nil {
			return err
		}
		rest = rest[end:]
	}
	c.in = append(c.in[:0], rest...)
	return nil
}

// respond serves the consumers first, because their latency is measured wherever there are any.
func (s *Server) respond(idle bool) error {
	for _, c := range s.conns {
		if p := c.waiting; p != nil && (idle || c.offset < p.end) {
			response, err := p.fetch(c.offset)
			if err != nil {
				return err
			}
			c.send(response)
			c.waiting = nil
		}
	}
	for _, c := range s.conns {
		c.send(c.out)
		c.out = c.out[:0]
	}
	return nil
}

func (c *conn) send(b []byte) {
	for len(b) > 0 {
		n, err := unix.Write(c.fd, b)
		if err != nil && err != unix.EINTR {
			return // the next read finds the connection closed
		}
		b = b[max(n, 0):]
	}
}
