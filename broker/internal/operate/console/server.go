package console

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"gregor/broker/internal/core/network"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/operate/console/login"
	"gregor/broker/internal/operate/console/web"
	"gregor/broker/internal/operate/headerlimit"
	"gregor/broker/internal/security/audit"
	"gregor/broker/internal/security/sasl/scram"
	"gregor/broker/internal/security/tlsconfig"
	"gregor/internal/config"
	"gregor/internal/invariants"
	"gregor/internal/limits/budget"
	"gregor/internal/problem/advice"
	"gregor/internal/sockerr"
)

const (
	maxRequests = 64 // in progress, not counting streams
	maxStreams  = 64
	// maxHeader has room for a group id of 32 KB, escaped, in the path, a cursor and the Referer.
	maxHeader = 512 << 10

	headerTimeout  = 10 * time.Second
	requestTimeout = 30 * time.Second // for the body and the handler
	writeTimeout   = time.Minute
	idleTimeout    = 2 * time.Minute
	// stopTimeout is how long requests in progress may delay a shutdown.
	stopTimeout = 5 * time.Second
)

// Config is what a Server needs. All fields are required.
type Config struct {
	Settings     func() *config.Server // those in effect
	Network      network.Network
	Certificates *tlsconfig.Set
	Users        *scram.Users
	Relay        *relay.Registry
	Routes       func() []web.Route // called at the first request
	Audit        *audit.Log
	Logger       *slog.Logger
	Now          func() time.Time
}

// site is what differs between the listeners of the console and of the schema registry.
type site struct {
	name, serves string // for messages
	key          string // the setting with the address
	in           func(*config.Server) config.HTTP
	route        func(*handler) http.Handler // called at the first request
	writeProblem func(http.ResponseWriter, *web.Problem)
	slotWait     time.Duration // how long a request waits while maxRequests are in progress
}

// Server serves the console or the schema registry.
type Server struct {
	site        site
	config      Config
	settings    config.HTTP         // as they were at the start
	certificate *tlsconfig.Listener // nil without TLS
	proxied     bool                // a proxy ends TLS
	basePath    string              // of the console, without a slash at its end
	listener    net.Listener
	http        *http.Server
	serving     sync.WaitGroup

	connections       connections
	memory            budget.Budget
	responding        sync.RWMutex // only with invariants.Enabled: each request holds it for reading
	requests, streams slots
	stopping          context.Context // ends the streams
	stop              context.CancelFunc
	running           context.Context // ends all requests
	abort             context.CancelFunc
}

// Listen binds gregor.http.listener. Connections wait until Serve.
func Listen(c Config) (*Server, error) {
	return listen(c, site{
		name: "console", serves: "the console and the HTTP API", key: "gregor.http.listener",
		in:    func(s *config.Server) config.HTTP { return s.HTTP },
		route: (*handler).routeConsole, writeProblem: writeProblem,
	})
}

func listen(c Config, site site) (*Server, error) {
	conf := c.Settings()
	if err := conf.CheckHTTP(); err != nil {
		return nil, err
	}
	l, err := site.bind(c.Network, conf)
	if err != nil {
		return nil, err
	}
	l = headerlimit.Listener(l)
	s := &Server{
		site: site, config: c, settings: site.in(conf), listener: l,
		requests: make(slots, maxRequests), streams: make(slots, maxStreams),
	}
	s.connections.logger, s.connections.name = c.Logger, site.name
	s.proxied = conf.Lookup("", "", "gregor.http.behind.tls.proxy").Bool()
	s.basePath = strings.TrimSuffix(conf.Lookup("", "", "gregor.http.base.path").Value, "/")
	s.memory.Limit, _ = strconv.ParseInt(conf.Lookup("", "", "gregor.http.memory.bytes").Value, 10, 64) // it is checked
	if s.settings.TLS {
		s.certificate = c.Certificates.Listener(s.settings.Listener.Name)
		s.listener = tls.NewListener(l, s.certificate.ServerConfig())
	}
	s.running, s.abort = context.WithCancel(context.Background())
	s.stopping, s.stop = context.WithCancel(s.running)
	lazy := sync.OnceValue(func() *handler { return newHandler(s) })
	s.http = &http.Server{
		Handler:           s.unlessRevoked(func(w http.ResponseWriter, r *http.Request) { lazy().ServeHTTP(w, r) }),
		Protocols:         new(http.Protocols),
		BaseContext:       func(net.Listener) context.Context { return s.running },
		ConnContext:       s.connectionContext,
		ConnState:         s.connections.track,
		MaxHeaderBytes:    maxHeader,
		ReadHeaderTimeout: headerTimeout,
		ReadTimeout:       requestTimeout,
		WriteTimeout:      writeTimeout,
		IdleTimeout:       idleTimeout,
		// These are failed handshakes, which anyone can cause at any rate.
		ErrorLog: slog.NewLogLogger(c.Logger.Handler(), slog.LevelDebug),
	}
	s.http.Protocols.SetHTTP1(true)
	return s, nil
}

type connectionKey struct{}

func (s *Server) connectionContext(ctx context.Context, conn net.Conn) context.Context {
	if !s.proxied { // a proxy shares its connections among clients
		ctx = login.WithConnection(ctx)
	}
	return context.WithValue(ctx, connectionKey{}, conn)
}

// unlessRevoked ends a connection whose certificate has been revoked since its handshake, even during a request.
func (s *Server) unlessRevoked(next http.HandlerFunc) http.HandlerFunc {
	if s.certificate == nil {
		return next
	}
	return func(w http.ResponseWriter, r *http.Request) {
		socket := r.Context().Value(connectionKey{}).(*tls.Conn).NetConn() // closing TLS could wait for the client
		stop, err := s.certificate.WatchRevocation(*r.TLS, func(error) { _ = socket.Close() })
		if err != nil {
			w.Header().Set("Connection", "close")
			http.Error(w, "The client certificate has been revoked.", http.StatusForbidden)
			return
		}
		defer stop()
		next(w, r)
	}
}

func (s site) bind(n network.Network, conf *config.Server) (net.Listener, error) {
	setting := conf.Lookup("", "", s.key)
	l, err := n.Listen(context.Background(), "tcp", s.in(conf).Address)
	switch {
	case errors.Is(err, sockerr.AddrInUse):
		return nil, setting.Errorf("the port is in use; stop the process that has it, or choose another port")
	case err != nil:
		return nil, setting.Errorf("%v; choose an address of this machine and a port above 1023", err)
	case s.in(conf).Listener.IsLoopback() && !l.Addr().(*net.TCPAddr).IP.IsLoopback():
		_ = l.Close() // nothing has been accepted
		return nil, setting.Errorf("resolves to %s, which other machines can reach; write 127.0.0.1", l.Addr())
	}
	return l, nil
}

// Addr returns the address of the listener as host:port, or "" if s is nil.
func (s *Server) Addr() string {
	if s == nil {
		return ""
	}
	return s.listener.Addr().String()
}

// Serve begins to answer requests.
func (s *Server) Serve() {
	logger, login := s.config.Logger, s.loginRequired()
	s.serving.Go(func() {
		if err := s.http.Serve(s.listener); !errors.Is(err, http.ErrServerClosed) {
			logger.Error("the "+s.site.name+" is no longer served", "address", s.Addr(), "error", err)
		}
	})
	logger.Info("serving "+s.site.serves, "address", s.Addr(), "tls", s.settings.TLS, "login", login,
		"read_only", s.settings.ReadOnly)
	if !login && (s.proxied || !s.settings.Listener.IsLoopback()) {
		logger.Warn("other machines can use the "+s.site.name+" without a login, because "+
			"gregor.http.allow.anonymous is true", "address", s.Addr())
	}
	if login && s.config.Users.Empty() {
		logger.Warn("nobody can log in to the "+s.site.name+", because there are no SCRAM users",
			"fix", advice.Textf("add one with %s", advice.Command("security user create")))
	}
}

// loginRequired follows the listeners in effect. The console's own keys keep their values until a restart.
func (s *Server) loginRequired() bool { return s.site.in(s.config.Settings()).LoginReason != "" }

// encrypted reports whether passwords leave the browser under TLS.
func (s *Server) encrypted() bool { return s.settings.TLS || s.proxied }

// Shutdown ends the streams, lets other requests finish until ctx ends or for a few seconds, and closes the
// connections. It may be called again.
func (s *Server) Shutdown(ctx context.Context) {
	if s.stopping.Err() != nil {
		return
	}
	s.stop()
	s.connections.closeUnused()
	ctx, cancel := context.WithTimeout(ctx, stopTimeout)
	defer cancel()
	_ = s.http.Shutdown(ctx) // what has not finished is closed below
	s.abort()
	_ = s.http.Close()
	_ = s.listener.Close() // in case Serve was never called
	s.requests.takeAll()
	s.streams.takeAll()
	s.serving.Wait()
	// A request that is still writing its error has no slot, but has memory.
	if invariants.Enabled && s.responding.TryLock() {
		defer s.responding.Unlock()
		s.memory.AssertUnused("the " + s.site.name)
	}
}

// slots limits how many requests of one kind are in progress.
type slots chan struct{}

// take returns a problem if no slot becomes free in time.
func (s slots) take(ctx context.Context, wait time.Duration, what string) error {
	select {
	case s <- struct{}{}:
		return nil
	default:
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	select {
	case s <- struct{}{}:
		return nil
	case <-ctx.Done():
		detail := fmt.Sprintf("this broker is serving its limit of %d %s; try again shortly", cap(s), what)
		return web.RetryAfter(http.StatusServiceUnavailable, time.Second, detail)
	}
}

func (s slots) release() { <-s }

// takeAll waits for the requests in progress, and lets no more begin.
func (s slots) takeAll() {
	for range cap(s) {
		s <- struct{}{}
	}
}
