package seaweed

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"time"
)

// Proxy forwards HTTP requests to a Server. Unlike a proxy for TCP, it delays a request once, whatever its size.
type Proxy struct {
	Addr string

	server    *httptest.Server
	transport http.Transport
	delay     atomic.Int64
	down      atomic.Bool
}

// StartProxy starts a proxy on a free port. The caller must stop it.
func (s *Server) StartProxy() *Proxy {
	p := &Proxy{transport: http.Transport{MaxIdleConnsPerHost: 256, DisableCompression: true}}
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: s.Addr}) // keeps the signed Host header
	forward.Transport, forward.ErrorLog = &p.transport, slog.NewLogLogger(slog.DiscardHandler, 0)
	p.server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(time.Duration(p.delay.Load()))
		if p.down.Load() {
			panic(http.ErrAbortHandler) // closes the connection
		}
		forward.ServeHTTP(w, r)
	}))
	p.Addr = p.server.Listener.Addr().String()
	return p
}

// SetDelay adds d to every request.
func (p *Proxy) SetDelay(d time.Duration) { p.delay.Store(int64(d)) }

// SetDown breaks the requests in flight, and every new one until it is called with false.
func (p *Proxy) SetDown(down bool) {
	if p.down.Store(down); down {
		p.server.CloseClientConnections()
	}
}

// Stop closes the proxy's port and connections.
func (p *Proxy) Stop() {
	p.SetDown(true)
	p.server.Close()
	p.transport.CloseIdleConnections()
}
