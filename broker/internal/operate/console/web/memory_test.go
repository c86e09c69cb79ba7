package web

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/limits/budget"
)

// pipeWriter is the ResponseWriter of a request whose client is at the other end of a pipe.
type pipeWriter struct {
	net.Conn
}

func (pipeWriter) Header() http.Header { return http.Header{} }
func (pipeWriter) WriteHeader(int)     {}

// connected returns a request with a body of that length, and the client's end of its connection.
func connected(t *testing.T, b *budget.Budget, length int64) (*Request, net.Conn) {
	server, client := net.Pipe()
	t.Cleanup(func() { client.Close() })
	r := &Request{Request: httptest.NewRequest("POST", "/", nil), Memory: NewMemory(b, pipeWriter{server})}
	r.Body, r.ContentLength = io.NopCloser(io.LimitReader(server, length)), length
	return r, client
}

func statusIs(t *testing.T, err error, want int) {
	t.Helper()
	if err == nil || ProblemOf(err).Status != want {
		t.Errorf("got %v, want status %d", err, want)
	}
}

func TestBodiesOfAnyLength(t *testing.T) {
	const limit = growth * firstBuffer
	for _, size := range []int{0, 1, firstBuffer, firstBuffer + 1, limit - 1, limit, limit + 1, 3 * limit} {
		for _, declared := range []int64{int64(size), -1} {
			r := request("/", strings.Repeat("x", size))
			r.ContentLength = declared
			if body, err := r.ReadBody(limit); size > limit {
				statusIs(t, err, http.StatusRequestEntityTooLarge)
			} else if err != nil || len(body) != size || body == nil { // nil would be a tombstone
				t.Errorf("%d bytes, declared as %d: got %d, %v", size, declared, len(body), err)
			}
		}
	}
}

func TestWaitForMemoryIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &budget.Budget{Limit: 1 << 20}
		holder, _ := connected(t, b, 0)
		if err := holder.Reserve(2 << 20); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		small, _ := connected(t, b, 0)
		huge, _ := connected(t, b, 2<<20)
		_, err := huge.ReadBody(16 << 20)
		statusIs(t, err, http.StatusRequestEntityTooLarge)
		if small.Reserve(freeBytes) != nil || time.Since(began) > 0 || !strings.Contains(err.Error(), "http.memory.bytes") {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
		statusIs(t, small.Reserve(1), http.StatusServiceUnavailable)
		if holder.Memory.Release(); time.Since(began) != maxWait || b.Used() != 0 || b.Waiting() != 0 {
			t.Errorf("waited %v, used %d", time.Since(began), b.Used())
		}
	})
}

func TestStalledClientGivesWay(t *testing.T) {
	for name, stall := range map[string]func(*Request, net.Conn) error{
		"sender": func(r *Request, client net.Conn) error {
			go client.Write(make([]byte, 600<<10))
			_, err := r.ReadBody(1 << 20)
			return err
		},
		"reader": func(r *Request, _ net.Conn) error {
			_ = r.Reserve(4 << 20)
			_, err := r.Memory.Write(make([]byte, 2<<20))
			return err
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := &budget.Budget{Limit: 1 << 20}
			other, _ := connected(t, b, 0)
			_ = other.Reserve(1 << 20) // so that the stalled request is the favored one
			stalled, client := connected(t, b, 1<<20)
			result := make(chan error, 1)
			go func() {
				defer stalled.Memory.Release()
				result <- stall(stalled, client)
			}()
			if time.Sleep(4 * stallWindow); len(result) > 0 {
				t.Fatalf("%s: ended although nobody waits: %v", name, <-result)
			}
			next, _ := connected(t, b, 0)
			if err := next.Reserve(1 << 20); err != nil || <-result == nil {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
}
