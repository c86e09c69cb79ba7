package webtest

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
)

// Event is a server-sent event.
type Event struct{ Name, ID, Data string }

// Events is an open event stream. It is closed when its test ends.
type Events struct {
	t     testing.TB
	body  io.Closer
	lines *bufio.Reader
}

// Events opens an event stream.
func (c *Client) Events(path string) *Events {
	c.T.Helper()
	resp := c.With("Accept", "text/event-stream").open(http.MethodGet, path, "")
	e := &Events{c.T, resp.Body, bufio.NewReader(resp.Body)}
	c.T.Cleanup(e.Close)
	if resp.Header.Get("Content-Type") != "text/event-stream" {
		body, _ := io.ReadAll(resp.Body) // the test fails in any case
		c.T.Fatalf("GET %s: status %d and no event stream:\n%s", path, resp.StatusCode, body)
	}
	return e
}

// Next waits for the next event.
func (e *Events) Next() Event {
	e.t.Helper()
	event, err := e.read()
	if err != nil {
		e.t.Fatalf("waiting for an event: %v", err)
	}
	return event
}

// Rest waits for the broker to end the stream, and returns the events until then.
func (e *Events) Rest() (events []Event) {
	e.t.Helper()
	for {
		event, err := e.read()
		if errors.Is(err, context.DeadlineExceeded) {
			e.t.Fatal("the stream did not end")
		}
		if err != nil {
			return events
		}
		events = append(events, event)
	}
}

// Close leaves the stream.
func (e *Events) Close() { _ = e.body.Close() }

func (e *Events) read() (event Event, err error) {
	for {
		line, err := e.lines.ReadString('\n')
		if err != nil || line == "\n" && event.Data != "" {
			return event, err
		}
		switch field, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ": "); field {
		case "event":
			event.Name = value
		case "id":
			event.ID = value
		case "data":
			event.Data = value
		}
	}
}
