package integration_test

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/api"
	"gregor/broker/internal/core/network"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/console"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/server/listeners"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/webtest"
	"gregor/internal/limits/quota"
	"gregor/internal/testkit/waittest"
)

// serve starts a second console for the broker of c, with the test's routes, and points c at it.
func serve(c *webtest.Client, routes ...web.Route) *console.Server {
	c.T.Helper()
	bound := brokertest.Part[*listeners.Set](c.Broker)
	s, err := console.Listen(console.Config{
		Network:  network.System{},
		Settings: c.Broker.Settings, Certificates: bound.TLS(), Users: bound.SASL().Users(),
		Relay:  brokertest.Part[*relay.Registry](c.Broker),
		Routes: func() []web.Route { return routes },
		Logger: slog.New(slog.DiscardHandler), Now: time.Now,
	})
	brokertest.Must(c.T, err)
	s.Serve()
	c.T.Cleanup(func() { s.Shutdown(context.Background()) })
	c.URL = strings.Replace(c.URL, c.Broker.HTTPAddr(), s.Addr(), 1)
	return s
}

func ok(w http.ResponseWriter, r *web.Request) error {
	return web.JSON(w, http.StatusOK, r.Name("name"))
}

// endless sends one event, and waits for the end of its stream.
func endless(w http.ResponseWriter, r *web.Request) error {
	events := web.Events(w, r)
	defer events.Close()
	if err := events.Send("hello", "1", "line\nbreak"); err != nil {
		return err
	}
	<-events.Context().Done()
	return events.Context().Err()
}

func TestHostAndOrigin(t *testing.T) {
	c := webtest.Start(t, "gregor.http.allowed.hosts", "Kafka.Example.com")
	serve(c, web.Get("/api/x", ok), web.Post("/api/x", ok))
	for host, status := range map[string]int{
		"localhost:1": 200, "LOCALHOST.": 200, "[::1]:1": 200, "kafka.example.com": 200,
		"other.example.com": 421, "localhost.example.com": 421, "127.0.0.1.example.com": 421,
	} {
		c.With("Host", host).Get("/api/x").Want(status)
	}

	c.Post("/api/x", "as curl sends it").Want(200)
	c.With("Sec-Fetch-Site", "same-origin").Post("/api/x", "").Want(200)
	c.With("Origin", "http://other.example.com").Post("/api/x", "").Want(403, "another site")
	for _, site := range []string{"cross-site", "same-site"} {
		link := c.With("Sec-Fetch-Site", site).With("Sec-Fetch-Dest", "document")
		link.Get("/api/x").Want(200)
		link.Post("/api/x", "").Want(403)
		link.With("Sec-Fetch-Dest", "image").Get("/api/x").Want(403)
	}
}

func TestDevModeAnswersToAServiceName(t *testing.T) {
	for _, tc := range []struct {
		dev, listener string
		status        int
	}{{"true", "0.0.0.0:0", 200}, {"false", "0.0.0.0:0", 421}, {"true", "127.0.0.1:0", 421}} {
		c := webtest.Start(t, "gregor.dev.mode", tc.dev, "gregor.http.listener", tc.listener,
			"gregor.http.allow.anonymous", "true", "listeners", "PLAINTEXT://"+tc.listener)
		serve(c, web.Get("/api/x", ok))
		c.With("Host", "kafka:8081").Get("/api/x").Want(tc.status)
		c.With("Host", "kafka.example.com").Get("/api/x").Want(421)
	}
}

func TestErrors(t *testing.T) {
	c := webtest.Start(t)
	serve(c, web.Get("/api/x", ok), web.Delete("/api/x", ok),
		web.Get("/api/panic", func(http.ResponseWriter, *web.Request) error { panic("secret") }),
		web.Get("/api/half", func(w http.ResponseWriter, _ *web.Request) error {
			_, _ = io.WriteString(w, "the first half")
			return errors.New("no second half")
		}))
	wrongMethod := c.Post("/api/x", "").Want(405)
	if allow := wrongMethod.Header.Get("Allow"); allow != "GET, DELETE" {
		t.Errorf("Allow: %s", allow)
	}
	for _, r := range []*webtest.Response{
		wrongMethod, c.Get("/api/v1/nothing").Want(404, "openapi.json"),
		c.Get("/api/panic").Want(500).Without("secret"),
		c.With("Accept", "*/*").Get("/nothing").Want(404), c.With("Host", "example.com").Get("/").Want(421),
	} {
		h := r.Header
		if h.Get("Content-Type") != "application/problem+json" || h.Get("X-Content-Type-Options") != "nosniff" ||
			h.Get("Cache-Control") != "no-store" ||
			!strings.HasPrefix(h.Get("Content-Security-Policy"), "default-src 'self';") {
			t.Errorf("%s has the headers %v", r.Body, h)
		}
	}
	c.Get("/<b>").Want(404, "<html").Without("<b>")
	if resp, err := c.HTTP.Get(c.URL + "/api/half"); err == nil {
		resp.Body.Close()
		t.Error("half a response was delivered as a whole")
	}
}

func TestNamesSurviveThePath(t *testing.T) {
	c := webtest.Start(t)
	serve(c, web.Get("/api/{name}/x", ok))
	long := strings.Repeat("é", 16000)
	for _, name := range []string{"", ".", "..", "/", "//", "../a", "~", "~~", "%2F", "a?b#c", "\n", long} {
		var got string
		if c.Get("/api/" + web.Segment(name) + "/x").Want(200).JSON(&got); got != name {
			t.Errorf("%.20q arrived as %.20q", name, got)
		}
	}
}

func TestReadOnly(t *testing.T) {
	c := webtest.Start(t, "gregor.http.read.only", "true")
	serve(c, web.Get("/api/x", ok), web.Post("/api/x", ok), web.Patch("/api/x", ok), web.Delete("/api/x", ok),
		web.Route{Method: http.MethodPut, Path: "/api/x", Handle: ok})
	c.Get("/api/x").Want(200)
	for _, method := range []string{"POST", "PUT", "PATCH", "DELETE"} {
		c.Do(method, "/api/x", "").Want(403, "gregor.http.read.only")
	}
}

func TestQuota(t *testing.T) {
	c := webtest.Start(t)
	c.Broker.Dial().SetQuota(relay.ConsoleClientID, quota.Consume, 1)
	serve(c, web.Get("/api/read", func(w http.ResponseWriter, r *web.Request) error {
		brokertest.Part[*relay.Registry](c.Broker).ChargeFetch(r.Caller.Request(), 1<<20)
		return ok(w, r)
	}))
	c.Get("/api/read").Want(200)
	if c.Get("/api/read").Want(429, "THROTTLING_QUOTA_EXCEEDED").Header.Get("Retry-After") == "" {
		t.Error("no Retry-After")
	}
}

func TestStreamsAreLimitedAndEndAtShutdown(t *testing.T) {
	c := webtest.Start(t)
	s := serve(c, web.Stream("/api/stream", endless), web.Get("/api/x", ok))
	var streams []*webtest.Events
	for range 64 {
		streams = append(streams, c.Events("/api/stream"))
	}
	c.Get("/api/stream").Want(503, "64 streams")
	c.Get("/api/x").Want(200)
	streams[0].Close()
	waittest.For(t, func() bool { return c.Do("HEAD", "/api/stream", "").Status == 200 })

	if got, want := streams[1].Next(), (webtest.Event{Name: "hello", ID: "1", Data: `"line\nbreak"`}); got != want {
		t.Errorf("got %v, want %v", got, want)
	}
	s.Shutdown(t.Context())
	streams[1].Rest()
}

func TestRequestsAreLimitedAndCancelledAtShutdown(t *testing.T) {
	c := webtest.Start(t)
	var begun, ended, clients sync.WaitGroup
	s := serve(c, web.Get("/api/x", ok), web.Get("/api/slow", func(_ http.ResponseWriter, r *web.Request) error {
		defer ended.Done()
		begun.Done()
		<-r.Context().Done()
		return nil
	}))
	begun.Add(64)
	ended.Add(64)
	for range 64 {
		clients.Go(func() {
			if resp, err := c.HTTP.Get(c.URL + "/api/slow"); err == nil {
				resp.Body.Close()
			}
		})
	}
	begun.Wait()
	c.Get("/api/x").Want(503, "64 requests")
	expired, cancel := context.WithCancel(t.Context())
	cancel()
	s.Shutdown(expired)
	ended.Wait()
	clients.Wait()
}

func TestConnectionsAreLimited(t *testing.T) {
	c := webtest.Start(t)
	var last net.Conn
	for range 257 {
		conn, err := net.Dial("tcp", c.Broker.HTTPAddr())
		brokertest.Must(t, err)
		defer conn.Close()
		last = conn
	}
	_, _ = io.WriteString(last, "GET / HTTP/1.0\r\n\r\n") // it may be closed already
	if response, _ := io.ReadAll(last); len(response) > 0 {
		t.Errorf("the connection over the limit got %s", response)
	}
}

func TestStreamEndsWithItsLogin(t *testing.T) {
	c := webtest.StartSecure(t, "admin", "alice", "bob")
	serve(c, web.Stream("/api/stream", endless), web.Get("/api/acl", func(w http.ResponseWriter, r *web.Request) error {
		if err := r.Caller.Request().Check(kmsg.ACLOperationAlter, api.Cluster()); err != nil {
			return err
		}
		return ok(w, r)
	}))
	c.As("admin").Get("/api/acl").Want(200)
	c.As("alice").Get("/api/acl").Want(403, "CLUSTER_AUTHORIZATION_FAILED")

	script := c.As("alice").Events("/api/stream")
	c.Form("/login", "user", "bob", "password", brokertest.Password("bob")).Want(303)
	browser := c.Events("/api/stream")
	webtest.SetPassword(c.Broker, c.Broker.DialAs("admin"), "alice", "new")
	c.Form("/logout").Want(303)
	script.Rest()
	browser.Rest()
}
