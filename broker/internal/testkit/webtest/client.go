package webtest

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"testing"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
)

// Client sends requests to one console. It keeps cookies, follows no redirects, and fails its test if there is no
// response.
type Client struct {
	T      testing.TB
	Broker *brokertest.Broker // nil if the console is not a broker's
	URL    string             // such as http://127.0.0.1:1234
	HTTP   *http.Client

	header http.Header
}

// Settings returns the settings of a broker with a console on a free port, followed by more.
func Settings(more ...string) []string {
	return append([]string{"gregor.http.listener", "127.0.0.1:0"}, more...)
}

// Start starts a broker whose console needs no login. Settings are alternating keys and values.
func Start(t testing.TB, settings ...string) *Client {
	t.Helper()
	return For(brokertest.Start(t, t.TempDir(), Settings(settings...)...))
}

// For returns a client of a broker that was started with Settings.
func For(b *brokertest.Broker) *Client {
	c := NewClient(b.T, "http://"+b.HTTPAddr())
	c.Broker = b
	return c
}

// NewClient returns a client of the console at a URL.
func NewClient(t testing.TB, url string) *Client {
	jar, _ := cookiejar.New(nil) // never fails
	c := &Client{T: t, URL: url, header: http.Header{}, HTTP: &http.Client{
		Transport:     &http.Transport{DialContext: kafkatest.Network(t).DialContext, ExpectContinueTimeout: kafkatest.Timeout},
		Jar:           jar,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
	t.Cleanup(c.HTTP.CloseIdleConnections)
	return c
}

// With returns a client that also sends a header with each request. It shares the cookies of c.
func (c *Client) With(header, value string) *Client {
	other := *c
	other.header = c.header.Clone()
	other.header.Set(header, value)
	return &other
}

// Get sends a GET request.
func (c *Client) Get(path string) *Response {
	c.T.Helper()
	return c.Do(http.MethodGet, path, "")
}

// Post sends a POST request.
func (c *Client) Post(path, body string) *Response {
	c.T.Helper()
	return c.Do(http.MethodPost, path, body)
}

// Form submits a form of alternating names and values.
func (c *Client) Form(path string, fields ...string) *Response {
	c.T.Helper()
	values := url.Values{}
	for i := 0; i < len(fields); i += 2 {
		values.Add(fields[i], fields[i+1])
	}
	return c.With("Content-Type", "application/x-www-form-urlencoded").Post(path, values.Encode())
}

// Do sends a request and reads the response. Outside /api it asks for HTML, as a browser does.
func (c *Client) Do(method, path, body string) *Response {
	c.T.Helper()
	resp := c.open(method, path, body)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		c.T.Fatalf("%s %s: %v", method, path, err)
	}
	return &Response{resp.StatusCode, resp.Header, string(text), c, method + " " + path}
}

func (c *Client) open(method, path, body string) *http.Response {
	c.T.Helper()
	ctx, cancel := context.WithTimeout(c.T.Context(), kafkatest.Timeout)
	c.T.Cleanup(cancel)
	req, err := http.NewRequestWithContext(ctx, method, c.URL+path, strings.NewReader(body))
	if err != nil {
		c.T.Fatal(err)
	}
	req.Header, req.Host = c.header.Clone(), c.header.Get("Host")
	if !strings.HasPrefix(path, "/api") && req.Header.Get("Accept") == "" {
		req.Header.Set("Accept", "text/html")
	}
	resp, err := c.HTTP.Do(req)
	if err != nil {
		c.T.Fatal(err)
	}
	return resp
}

// Response is a response that has been read. Its checks fail the test, and return it for the next check.
type Response struct {
	Status int
	Header http.Header
	Body   string

	client  *Client
	request string
}

// Want checks the status, and that the body contains each of the texts.
func (r *Response) Want(status int, texts ...string) *Response {
	r.client.T.Helper()
	if r.Status != status {
		r.client.T.Fatalf("%s: status %d, want %d:\n%s", r.request, r.Status, status, r.Body)
	}
	for _, text := range texts {
		if !strings.Contains(r.Body, text) {
			r.client.T.Fatalf("%s: the body lacks %q:\n%s", r.request, text, r.Body)
		}
	}
	return r
}

// Without checks that the body contains none of the texts.
func (r *Response) Without(texts ...string) *Response {
	r.client.T.Helper()
	for _, text := range texts {
		if strings.Contains(r.Body, text) {
			r.client.T.Fatalf("%s: the body contains %q:\n%s", r.request, text, r.Body)
		}
	}
	return r
}

// JSON decodes the body into v.
func (r *Response) JSON(v any) *Response {
	r.client.T.Helper()
	if err := json.Unmarshal([]byte(r.Body), v); err != nil {
		r.client.T.Fatalf("%s: %v:\n%s", r.request, err, r.Body)
	}
	return r
}

// Follow checks that the response redirects after a form, and gets the page that it names.
func (r *Response) Follow() *Response {
	r.client.T.Helper()
	return r.client.Get(r.Want(http.StatusSeeOther).Header.Get("Location"))
}
