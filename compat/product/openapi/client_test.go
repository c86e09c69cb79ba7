package openapi

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"
)

const (
	api = "/api/v1"
	// patience catches a hang. It measures nothing.
	patience = time.Minute
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// client sends HTTP requests to one broker. Any failure ends the test.
type client struct {
	t              *testing.T
	url            string
	http           *http.Client
	header         http.Header
	user, password string
}

func newClient(t *testing.T, url string, trust *tls.Config) client {
	c := client{t: t, url: url, header: http.Header{}}
	c.http = &http.Client{Transport: &http.Transport{TLSClientConfig: trust.Clone()}}
	t.Cleanup(c.http.CloseIdleConnections)
	return c
}

func (c client) as(user, password string) client {
	c.user, c.password = user, password
	return c
}

func (c client) with(header, value string) client {
	c.header = c.header.Clone()
	c.header.Set(header, value)
	return c
}

func (c client) open(method, path, body string) *http.Response {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	c.t.Cleanup(cancel)
	req, err := http.NewRequestWithContext(ctx, method, c.url+path, strings.NewReader(body))
	must(c.t, err)
	req.Header = c.header.Clone()
	if c.user != "" {
		req.SetBasicAuth(c.user, c.password)
	}
	resp, err := c.http.Do(req)
	must(c.t, err)
	return resp
}

func (c client) send(method, path, body string) response {
	c.t.Helper()
	resp := c.open(method, path, body)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	must(c.t, err)
	return response{c.t, method + " " + path, resp.StatusCode, string(text)}
}

type response struct {
	t       *testing.T
	request string
	status  int
	body    string
}

func (r response) want(status int, texts ...string) response {
	r.t.Helper()
	if r.status != status {
		r.t.Fatalf("%s: status %d, want %d:\n%s", r.request, r.status, status, r.body)
	}
	for _, text := range texts {
		if !strings.Contains(r.body, text) {
			r.t.Fatalf("%s: the body lacks %q:\n%s", r.request, text, r.body)
		}
	}
	return r
}

func (r response) without(texts ...string) {
	r.t.Helper()
	for _, text := range texts {
		if strings.Contains(r.body, text) {
			r.t.Fatalf("%s: the body contains %q:\n%s", r.request, text, r.body)
		}
	}
}

func (r response) decode(v any) {
	r.t.Helper()
	must(r.t, json.Unmarshal([]byte(r.body), v))
}

// event is a server-sent event.
type event struct{ name, data string }

type stream struct {
	io.Closer
	t     *testing.T
	lines *bufio.Reader
}

func (c client) events(path string) stream {
	c.t.Helper()
	resp := c.with("Accept", "text/event-stream").open("GET", path, "")
	if resp.Header.Get("Content-Type") != "text/event-stream" {
		c.t.Fatalf("GET %s: status %d and no event stream", path, resp.StatusCode)
	}
	return stream{resp.Body, c.t, bufio.NewReader(resp.Body)}
}

func (s stream) next() (e event) {
	s.t.Helper()
	for {
		line, err := s.lines.ReadString('\n')
		must(s.t, err)
		switch field, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ": "); {
		case line == "\n" && e.data != "":
			return e
		case field == "event":
			e.name = value
		case field == "data":
			e.data = value
		}
	}
}
