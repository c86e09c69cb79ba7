package wire

import (
	"bytes"
	"context"
	"io"
	"net"
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/testkit/waittest"
)

// servingFile responds to every request with a whole file that fits a pipe, but not the buffers of a socket.
func servingFile(t *testing.T) (s *Server, addr string, file *os.File, data []byte) {
	file, data = filled(t, pipeBytes)
	body := parts{data: data, src: file, sizes: []int{-len(data)}, released: new(atomic.Int64)}
	handler := handlerFunc(func(context.Context, *Request) Reply { return Reply{Body: body} })
	s, addr = running(t, Config{Handler: handler, SendBuffer: 100 << 10})
	return s, addr, file, data
}

// stallInSection returns a client that has read the header of a response and the first byte of its section.
func stallInSection(t *testing.T, addr string) client {
	c := dial(t, addr)
	c.Conn.(*net.TCPConn).SetReadBuffer(128 << 10)
	c.send(frame(fetchRequest(), 1))
	if _, err := io.ReadFull(c, make([]byte, 4+5+1)); err != nil {
		t.Fatal(err)
	}
	return c
}

func TestStalledReadersKeepNobodyFromSending(t *testing.T) {
	s, addr, _, data := servingFile(t)
	var stalled []client
	for range maxPipes + 2 {
		stalled = append(stalled, stallInSection(t, addr))
	}
	if s.pipes.get(openPipe) != nil {
		t.Errorf("there are more than %d pipes", maxPipes)
	}
	got := make([]byte, len(data)-1)
	for i, c := range stalled {
		if _, err := io.ReadFull(c, got); err != nil || !bytes.Equal(got, data[1:]) {
			t.Fatalf("response %d differs from the file: %v", i, err)
		}
	}
	if err := s.Shutdown(t.Context()); err != nil || len(s.pipes.idle) > 0 {
		t.Errorf("%d pipes are open after Shutdown: %v", len(s.pipes.idle), err)
	}
}

func TestUnsentBytesReachNoOtherClient(t *testing.T) {
	s, addr, _, data := servingFile(t)
	stallInSection(t, addr).Close()
	waittest.For(t, func() bool { return s.Stats().Connections == 0 })
	c := dial(t, addr)
	c.send(frame(fetchRequest(), 1))
	if _, got := c.recv(); !bytes.Equal(got[1:], data) {
		t.Error("the response differs from the file")
	}
}

func TestTruncationOfPipedBytesEndsTheConnection(t *testing.T) {
	_, addr, file, data := servingFile(t)
	c := stallInSection(t, addr)
	if err := os.Truncate(file.Name(), int64(len(data)-100)); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(c, make([]byte, len(data)-1)); err != io.ErrUnexpectedEOF {
		t.Errorf("reading the response: %v, want it to end early", err)
	}
}

func TestPipesOpenAfterAShortageOfDescriptors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var pool pipePool
		defer pool.close()
		attempts := 0
		refuse := func() *pipe {
			attempts++
			return nil
		}
		for range maxPipes {
			pool.get(refuse)
			pool.get(refuse)
			time.Sleep(pipeRetry)
		}
		p := pool.get(openPipe)
		defer pool.put(p)
		if p == nil || attempts != maxPipes {
			t.Errorf("got %v after %d attempts, want a pipe after %d", p, attempts, maxPipes)
		}
	})
}
