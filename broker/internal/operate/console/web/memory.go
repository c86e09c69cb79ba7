package web

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/limits/budget"
)

const (
	// freeBytes is what each request may take without the budget, so that small ones never wait.
	freeBytes = 128 << 10
	// maxWait is how long a request waits for memory in all.
	maxWait = 10 * time.Second
	// While others wait for memory, a client that holds some must move a tenth of its body or response in each
	// stallWindow. That is the pace at which it would finish within the time of a request.
	stallWindow  = 3 * time.Second
	stallWindows = 10
	// A body's buffer begins with firstBuffer and grows by a factor as bytes arrive, since a length is only a claim.
	firstBuffer, growth = 16 << 10, 4
	// decodeCost is how many times its size a form or a JSON body without records takes once it is decoded.
	decodeCost = 8
	writePiece = 64 << 10
)

// Memory is what one request holds of the listener's budget. It is for the goroutine of the request.
type Memory struct {
	budget *budget.Budget
	lease  budget.Lease
	w      http.ResponseWriter
	total  int64 // including freeBytes
	waited time.Duration
}

// NewMemory returns the memory of the request that w answers. The caller must call Release.
func NewMemory(b *budget.Budget, w http.ResponseWriter) *Memory {
	return &Memory{budget: b, lease: b.Lease(), w: w}
}

// Limit returns the size of the budget.
func (m *Memory) Limit() int64 { return m.budget.Limit }

// Release gives everything back.
func (m *Memory) Release() { m.lease.Release() }

// Reserve waits until the request may allocate n more bytes, which it then holds until it responds.
func (r *Request) Reserve(n int) error {
	m := r.Memory
	if more := m.total + int64(n) - freeBytes - m.lease.Held(); more > 0 && !m.lease.TryGrow(more) {
		began := time.Now()
		ctx, cancel := context.WithTimeout(r.Context(), maxWait-m.waited)
		defer cancel()
		granted := m.lease.Grow(ctx, more)
		if m.waited += time.Since(began); !granted {
			return RetryAfter(http.StatusServiceUnavailable, time.Second, fmt.Sprintf(
				"other requests have all %d bytes of gregor.http.memory.bytes, and nothing was changed; "+
					"try again shortly, send fewer at once, or raise that setting", m.budget.Limit))
		}
	}
	m.total += int64(n)
	return nil
}

// ReadBody returns the body. One of more than limit bytes is refused, unread if its length is declared.
func (r *Request) ReadBody(limit int64) ([]byte, error) {
	refusal := func() *Problem { return tooLarge(limit) }
	if fits := r.Memory.budget.Limit; fits < limit {
		limit, refusal = fits, func() *Problem {
			p := Errorf(http.StatusRequestEntityTooLarge, "the body is larger than gregor.http.memory.bytes, which is %d; "+
				"send less at a time, or give the broker more memory", fits)
			p.Kafka = kerr.MessageTooLarge.Message
			return p
		}
	}
	if r.ContentLength > limit {
		return nil, refusal()
	}
	most := int(limit) + 1 // the extra byte makes room for the read that finds the end
	if r.ContentLength >= 0 {
		most = int(r.ContentLength) + 1
	}
	var body []byte
	for len(body) < most {
		size := max(firstBuffer, growth*len(body))
		if size >= most-1 {
			size = most
		}
		if err := r.Reserve(size - len(body)); err != nil {
			return nil, err
		}
		body = append(make([]byte, 0, size), body...)
		var err error
		if body, err = r.fill(body); err == io.EOF && int64(len(body)) <= limit {
			return body, nil
		} else if err != nil && err != io.EOF {
			return nil, unreadable(err)
		}
	}
	return nil, refusal()
}

// fill reads from the body until b is full.
func (r *Request) fill(b []byte) (_ []byte, err error) {
	var moved atomic.Int64
	defer r.Memory.watch(max(r.ContentLength, int64(cap(b))), &moved, (*http.ResponseController).SetReadDeadline)()
	for len(b) < cap(b) && err == nil {
		var n int
		n, err = r.Body.Read(b[len(b):cap(b)])
		b = b[:len(b)+n]
		moved.Add(int64(n))
	}
	return b, err
}

func (r *Request) readToDecode(limit int64) ([]byte, error) {
	body, err := r.ReadBody(limit)
	if err == nil {
		err = r.Reserve(decodeCost * len(body))
	}
	return body, err
}

// Write writes the response, which is all that the request still holds by then.
func (m *Memory) Write(b []byte) (written int, err error) {
	if m.lease.Held() == 0 {
		return m.w.Write(b)
	}
	m.lease.Shrink(max(0, int64(cap(b))-freeBytes))
	var moved atomic.Int64
	defer m.watch(int64(len(b)), &moved, (*http.ResponseController).SetWriteDeadline)()
	for written < len(b) && err == nil {
		var n int
		n, err = m.w.Write(b[written:min(len(b), written+writePiece)])
		written += n
		moved.Add(int64(n))
	}
	return written, err
}

// watch ends a transfer of size bytes by a deadline in the past if it stalls while others wait, until stop is called.
func (m *Memory) watch(size int64, moved *atomic.Int64, set func(*http.ResponseController, time.Time) error) (stop func()) {
	if m.lease.Held() == 0 {
		return func() {}
	}
	done := make(chan struct{})
	var watching sync.WaitGroup
	watching.Go(func() {
		for {
			select {
			case <-done:
				return
			case <-time.After(stallWindow):
			}
			if moved.Swap(0) < size/stallWindows && m.budget.Waiting() > 0 {
				_ = set(http.NewResponseController(m.w), time.Unix(1, 0)) // fails only if the connection is closed
			}
		}
	})
	return func() {
		close(done)
		watching.Wait()
	}
}
