package wire

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/invariants"
	"gregor/internal/limits/budget"
)

// ErrShutdown is the context.Cause of a request's context that Shutdown has ended.
var ErrShutdown = errors.New("server is shutting down")

// Defaults of Config, Kafka's own except for QueuedBytes, which Kafka does not bound.
const (
	defaultMaxFrame    = 100 << 20
	defaultQueuedBytes = 256 << 20
	defaultIdleTimeout = 10 * time.Minute
	defaultMaxPipeline = 128
)

// stallWindow is how long a sender may keep memory from others without sending stallBytes of its frame. The frame that may overdraw
// the budget must be there after stallWindows of them.
const (
	stallWindow  = 10 * time.Second
	stallBytes   = 4 << 10
	stallWindows = 6
)

// Server accepts connections and serves them. Its methods may be called from any goroutine.
type Server struct {
	cfg      Config
	log      *slog.Logger
	quiet    limiter
	budget   budget.Budget
	peers    budget.Budget // of the connections that are exempt, but have no priority
	bursts   budget.Budget // buffers of responses that are being sent over TLS
	buffers  buffers
	pipes    pipePool
	slots    sync.Pool // *slot
	produce  sync.Pool // *kmsg.ProduceRequest
	count    counters
	stall    time.Duration // stallWindow; tests shorten it
	takeover takeover
	plain    bool // no raw sides, as on systems without; for tests

	orphans       orphans
	closedTimeout time.Duration // the constant; tests shorten it

	trials       atomic.Int32  // connections on trial
	trialTimeout time.Duration // the constant; tests shorten it

	cores         int
	largeProduces atomic.Uint64 // see rivals

	loginBudget                    budget.Budget // for clients that have not logged in
	handshakeTimeout, loginTimeout time.Duration // the constants; tests shorten them

	base   context.Context // parent of the connections' contexts, ended by Shutdown
	cancel context.CancelCauseFunc

	stopping atomic.Bool    // set once, by Shutdown
	quit     chan struct{}  // closed with stopping
	running  sync.WaitGroup // goroutines of listeners and connections
	nextID   atomic.Uint64
	turnAway atomic.Pointer[func(*Request) bool] // see TurnAway

	mu        sync.Mutex // guards what follows; taken alone
	listeners []listener
	serving   bool
	watching  bool               // watchCalls has been started
	gate      *gate              // nil without ServeOnly; set before the first connection
	conns     map[*conn]listener // with the one that each came in on
	perIP     map[netip.Addr]int // open connections
	limits    Limits
	open      int            // places that are taken
	openOn    map[string]int // by listener
	exempted  int            // open connections that are exempt
	placed    chan struct{}  // closed when there may be a place again; nil while nobody waits
}

// listener is a bound listener and its name.
type listener struct {
	name       string
	protection *Protection // nil for none
	net.Listener
}

// New checks the configuration and makes a Server that listens nowhere yet.
func New(cfg Config) (*Server, error) {
	if err := cfg.complete(); err != nil {
		return nil, err
	}
	s := &Server{
		cfg: cfg, log: cfg.Logger, stall: stallWindow, handshakeTimeout: handshakeTimeout, loginTimeout: loginTimeout,
		quit: make(chan struct{}), conns: map[*conn]listener{}, perIP: map[netip.Addr]int{}, openOn: map[string]int{},
	}
	if cfg.Spill != nil {
		s.buffers.uploads.Limit = uploadBytes
	}
	s.trialTimeout = trialTimeout
	s.closedTimeout = closedTimeout
	s.orphans.share = max(cfg.QueuedBytes/4, 16*orphanBytes)
	s.orphans.byKind = map[callKind]orphanUsage{}
	s.quiet.log = cfg.Logger
	s.cores = runtime.GOMAXPROCS(0)
	s.budget.Limit, s.loginBudget.Limit = cfg.QueuedBytes, loginBytes
	s.peers.Limit = min(cfg.QueuedBytes, exemptBytes)
	s.bursts.Limit, s.buffers.keep = cfg.QueuedBytes/2, max(cfg.QueuedBytes/4, 2*provenBytes)
	s.base, s.cancel = context.WithCancelCause(context.Background())
	s.limits = cfg.Limits
	return s, nil
}

// complete fills in the defaults and refuses what cannot work.
func (cfg *Config) complete() error {
	if cfg.Handler == nil {
		return errors.New("wire: Config.Handler is nil: give a Handler")
	}
	if cfg.Supports == nil {
		return errors.New("wire: Config.Supports is nil: give a function that reports the versions of a key")
	}
	if cfg.MaxFrame < 0 || cfg.QueuedBytes < 0 || cfg.IdleTimeout < 0 || cfg.Limits.MaxConns < 0 || cfg.MaxPipeline < 0 {
		return fmt.Errorf("wire: negative limit in Config (MaxFrame %d, QueuedBytes %d, IdleTimeout %v, MaxConns %d, MaxPipeline %d): "+
			"use 0 for the default", cfg.MaxFrame, cfg.QueuedBytes, cfg.IdleTimeout, cfg.Limits.MaxConns, cfg.MaxPipeline)
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	cfg.MaxFrame = orDefault(cfg.MaxFrame, defaultMaxFrame)
	cfg.QueuedBytes = orDefault(cfg.QueuedBytes, defaultQueuedBytes)
	cfg.IdleTimeout = orDefault(cfg.IdleTimeout, defaultIdleTimeout)
	cfg.MaxPipeline = orDefault(cfg.MaxPipeline, defaultMaxPipeline)
	return nil
}

func orDefault[T comparable](v, def T) T {
	var zero T
	if v == zero {
		return def
	}
	return v
}

// Serve starts to accept on every listener and returns at once. After ServeOnly, it lets all requests through.
func (s *Server) Serve() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.gate != nil {
		s.gate.open()
	}
	s.startAccepting()
}

// startAccepting is called with mu held.
func (s *Server) startAccepting() {
	if s.serving || s.stopping.Load() {
		return
	}
	s.serving = true
	for _, l := range s.listeners {
		s.running.Add(1)
		go s.acceptLoop(l)
	}
}

// Shutdown stops accepting, ends the contexts of all requests, asks the pending answers once more, writes what is ready and
// closes every connection. Pending answers whose Reply said Pipeline are short by nature and are waited for; others that are not
// ready are cancelled. When ctx ends first the connections are closed at once and ctx's error is returned. All goroutines have
// ended when it returns. A client that does not read its response is disconnected within four seconds, without an error.
func (s *Server) Shutdown(ctx context.Context) error {
	s.mu.Lock()
	conns := slices.Collect(maps.Keys(s.conns))
	s.cancel(ErrShutdown) // before a connection can see stopping, and end its context with another cause
	if !s.stopping.Swap(true) {
		close(s.quit)
	}
	for _, l := range s.listeners {
		l.Close() //nolint:errcheck // nothing is lost with a listener, and a second Shutdown closes it again
	}
	s.mu.Unlock()
	defer s.pipes.close()
	if invariants.Enabled {
		defer s.assertNoMemoryHeld()
	}
	return stop(ctx, conns, &s.running)
}
