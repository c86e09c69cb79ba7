package wire

import (
	"crypto/tls"
	"encoding/binary"
	"net"
	"runtime"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sys/unix"
)

// liveBytes returns the size of the heap and the stacks.
func liveBytes() int64 {
	for range 3 { // each collection halves stacks that are little used
		runtime.GC()
	}
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc + m.StackInuse)
}

func skipWeighingUnderRace(t *testing.T) {
	if raceEnabled {
		t.Skip("the race detector makes stacks larger")
	}
}

// descriptor is a socket that costs this process no memory once its client is dropped.
type descriptor struct {
	net.Conn
	fd int
}

func (d descriptor) Write(b []byte) (int, error) {
	for done := 0; done < len(b); {
		n, err := unix.Write(d.fd, b[done:])
		if err != nil && err != unix.EINTR {
			return done, err
		}
		done += max(n, 0)
	}
	return len(b), nil
}

func (d descriptor) Read(b []byte) (int, error) {
	for {
		if n, err := unix.Read(d.fd, b); err != unix.EINTR {
			return max(n, 0), err
		}
	}
}

// crypto/tls keeps a buffer for the largest record that a connection has received, which is 18 kB for a full one.
func TestIdleTLSConnectionsAreSmall(t *testing.T) {
	skipWeighingUnderRace(t)
	const count = 200
	for name, tc := range map[string]struct{ records, limit int }{"consumer": {200, 18_000}, "producer": {100_000, 34_000}} {
		t.Run(name, func(t *testing.T) {
			server, trusting := tlsPair(t)
			s := prepared(t, Config{Handler: handlerFunc(mirror)}, stallWindow)
			addr := protect(t, s, &Protection{TLS: server})
			req := frame(produceRequest(7, -1, tc.records), 1)
			before := liveBytes()
			for range count {
				fd := rawDial(t, addr)
				unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1) // or each request waits for a delayed ACK
				c := client{t, tls.Client(descriptor{fd: fd}, trusting)}
				c.send(req)
				c.recvIDs(1)
			}
			each := (liveBytes() - before) / count
			t.Logf("%d bytes of heap and stack each", each)
			if each > int64(tc.limit) {
				t.Errorf("an idle connection takes %d bytes, want at most %d", each, tc.limit)
			}
		})
	}
}

// Each client announces the largest frame that is allowed, and sends a part of it.
func TestMemoryBeforeTheLoginIsBounded(t *testing.T) {
	skipWeighingUnderRace(t)
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &limit); err != nil || limit.Cur < 2200 {
		t.Skipf("only %d open files are allowed", limit.Cur)
	}
	const count = 1000
	for name, tc := range map[string]struct{ sent, limit int }{
		"header": {4 + minFrame, 15_000},
		"part":   {40_000, 15_000 + chunkSize + 2*loginBytes/count},
	} {
		t.Run(name, func(t *testing.T) {
			s, p := passwordServer(t)
			s.loginTimeout = patience
			addr := protect(t, s, p)
			start := make([]byte, tc.sent)
			copy(start, frame(kmsg.NewPtrApiVersionsRequest(), 1))
			binary.BigEndian.PutUint32(start, defaultMaxLoginFrame)
			before := liveBytes()
			for range count {
				client{t, descriptor{fd: rawDial(t, addr)}}.send(start)
			}
			for s.Stats().BytesIn < int64(count*min(tc.sent, chunkSize)) || s.Stats().Connections < count {
				if runtime.Gosched(); len(s.Stats().Closed) > 0 {
					break // on a very slow machine, the first have stalled for too long
				}
			}
			each := (liveBytes() - before) / count
			t.Logf("%d bytes of heap and stack each", each)
			if each > int64(tc.limit) {
				t.Errorf("a connection takes %d bytes, want at most %d", each, tc.limit)
			}
			if n := s.budget.Used(); n != 0 {
				t.Errorf("they hold %d bytes of the memory for clients that have logged in", n)
			}
		})
	}
}
