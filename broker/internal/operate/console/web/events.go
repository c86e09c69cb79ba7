package web

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"
)

const (
	// keepAlive is how often a stream sends a comment, so that proxies keep it open and a lost client is noticed.
	keepAlive = 15 * time.Second
	// eventTimeout is how long a client may take to accept an event before its stream ends.
	eventTimeout = 30 * time.Second
)

// EventStream writes server-sent events. It is safe for concurrent use.
type EventStream struct {
	ctx     context.Context
	cancel  context.CancelCauseFunc
	pinging sync.WaitGroup

	mu      sync.Mutex // orders the writes to this one response
	w       http.ResponseWriter
	control *http.ResponseController
}

// Events starts the response of a Stream route, so check the request first. The caller must call Close.
func Events(w http.ResponseWriter, r *Request) *EventStream {
	s := &EventStream{w: w, control: http.NewResponseController(w)}
	s.ctx, s.cancel = context.WithCancelCause(r.Context())
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("X-Accel-Buffering", "no") // or nginx would hold the events back
	w.WriteHeader(http.StatusOK)
	if r.Method == http.MethodHead {
		s.cancel(nil)
	}
	_ = s.write(":\n\n", true) // an error ends the context
	s.pinging.Go(func() {
		for {
			select {
			case <-s.ctx.Done():
				return
			case <-time.After(keepAlive):
				_ = s.write(":\n\n", true)
			}
		}
	})
	return s
}

// Context ends with the request's, or when a write fails.
func (s *EventStream) Context() context.Context { return s.ctx }

// Send sends data as JSON at once. The name and the id may be empty. After an error the stream is over.
func (s *EventStream) Send(name, id string, data any) error { return s.event(name, id, data, true) }

// Queue is like Send, but the event may wait in a buffer until the next Send or Flush.
func (s *EventStream) Queue(name, id string, data any) error { return s.event(name, id, data, false) }

// Flush sends the queued events.
func (s *EventStream) Flush() error { return s.write("", true) }

// Fail tells the client why the stream ends, in an event "problem". It returns nil, for the handler to return.
func (s *EventStream) Fail(err error) error {
	_ = s.Send("problem", "", ProblemOf(err)) // fails only if the stream is over
	return nil
}

// Close ends the stream. The handler must not return before it.
func (s *EventStream) Close() {
	s.cancel(nil)
	s.pinging.Wait()
}

func (s *EventStream) event(name, id string, data any, flush bool) error {
	if strings.ContainsAny(name+id, "\r\n\x00") {
		return fmt.Errorf("event %q with id %q cannot be sent: both must fit on one line", name, id)
	}
	body, err := json.Marshal(data) // which has no line breaks
	if err != nil {
		return err
	}
	var head string
	if name != "" {
		head = "event: " + name + "\n"
	}
	if id != "" {
		head += "id: " + id + "\n"
	}
	return s.write(head+"data: "+string(body)+"\n\n", flush)
}

func (s *EventStream) write(text string, flush bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		return context.Cause(s.ctx)
	}
	// A response that has no deadlines, as in a test, cannot block either.
	_ = s.control.SetWriteDeadline(time.Now().Add(eventTimeout))
	_, err := fmt.Fprint(s.w, text)
	if err == nil && flush {
		err = s.control.Flush()
	}
	if err != nil {
		s.cancel(err)
	}
	return err
}
