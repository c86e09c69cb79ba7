package monitoring

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/controlplane/activecontroller"
	"gregor/broker/internal/controlplane/automove"
	"gregor/broker/internal/controlplane/clustertime"
	"gregor/broker/internal/coordinator/groupcoord"
	"gregor/broker/internal/coordinator/groupcoord/lag"
	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/diskwatch"
	"gregor/broker/internal/core/network"
	"gregor/broker/internal/integrity/scrub"
	"gregor/broker/internal/mirror/fetcher"
	"gregor/broker/internal/operate/headerlimit"
	"gregor/broker/internal/quorum/roster"
	"gregor/broker/internal/records/conversion"
	"gregor/broker/internal/records/delivery"
	"gregor/broker/internal/records/sharefetch"
	"gregor/broker/internal/records/sharefetch/deadletter"
	"gregor/broker/internal/records/unfinished"
	"gregor/broker/internal/registry"
	"gregor/broker/internal/replication/follower"
	"gregor/broker/internal/replication/liveness"
	"gregor/broker/internal/replication/replica"
	"gregor/broker/internal/security/tlsconfig"
	"gregor/broker/internal/server/clientmetrics/telemetry"
	"gregor/broker/internal/server/listeners"
	"gregor/broker/internal/storage/archive/archiver"
	"gregor/broker/internal/storage/diskspace"
	"gregor/broker/internal/storage/keyindex"
	"gregor/broker/internal/storage/maintenance"
	"gregor/broker/internal/tiered/remotelog"
	"gregor/internal/problem"
	"gregor/internal/protocol"
	"gregor/log/logdir"
	"gregor/wire"
)

const (
	// httpTimeout bounds how long a client may take to send its request and to read the response.
	httpTimeout = 30 * time.Second
	// maxScrapes bounds the scrapes in progress, each of which holds its response in memory.
	maxScrapes = 8
)

// Sources are the parts of a running broker that a scrape reads.
type Sources struct {
	Catalog   *replica.Catalog
	Cluster   *cluster.Cache
	Dirs      *logdir.Set
	Telemetry *telemetry.Clients
	Liveness  *liveness.Monitor // may be nil
	Moves     *automove.Mover   // nil for a single broker
	// Peers is used to measure lag. It is not shared, so that scrapes delay no other request, and Detach closes it.
	Peers cluster.Client

	Network      func() wire.Stats
	Listeners    func() []listeners.Stats
	Certificates func() []tlsconfig.Stats
	Cleaner      func() maintenance.CleanerStats
	Archive      func() archiver.Stats
	Conversions  func() []conversion.Stats
	Throttled    func() map[protocol.ClientQuota]time.Duration
	DeadLetters  func() []deadletter.Stats
	Losses       func() []unfinished.Count
	Delivery     func() []delivery.Stats
	Mirror       func() []fetcher.Stats
	ShareFetches func() sharefetch.Stats
	IsController func() bool
	Following    func() follower.Stats
	ISRChanges   func() (shrinks, expands int64)
	Controller   func() activecontroller.Stats
	ACLs         func() int
	Denials      func(visit func(kmsg.ACLResourceType, kmsg.ACLOperation, int64))
	Scrub        func() scrub.Stats
	Disks        func() []diskspace.Stats
	Storage      func() diskwatch.Report
	Clocks       func() []clustertime.Offset
	// Checks decide whether the broker is ready. Problems has theirs and all others, in their public form.
	Checks   func() []problem.Problem
	Problems func() problem.List
	// Replicas is nil for a single broker.
	Replicas *Replicas
	// Quorum is nil unless the broker is a node of the built-in quorum.
	Quorum func() roster.Status
	// ScheduledRuns counts the runs of gregor.retention.schedule.
	ScheduledRuns func() int64
	KeyIndexes    func() keyindex.Stats
	Tiered        *remotelog.Reporter
	Registry      *registry.Service // nil while it is off
	// SearchedBytes counts what lookups by key have read.
	SearchedBytes func() int64
	// Groups visits the groups that this broker coordinates, each under its lock.
	Groups func(visit func(groupcoord.Summary, groupcoord.Offsets))
	// ShareOffsets returns the start offsets of the share groups among them.
	ShareOffsets func(context.Context) []groupcoord.ShareOffset
	// Loading returns the number of partitions that the coordinators have not loaded yet.
	Loading func() int
}

// Config configures a Server.
type Config struct {
	Address   string
	MaxSeries int
	Version   string
	Logger    *slog.Logger
	Now       func() time.Time
}

// Server is the HTTP listener for metrics and health checks.
type Server struct {
	config  Config
	http    *http.Server
	addr    string
	serving sync.WaitGroup
	scrapes chan struct{} // a semaphore

	state    atomic.Pointer[state]
	failure  atomic.Pointer[string]
	requests *requestStats
	syncs    *metrics.Set
	lateness *metrics.Set

	collecting sync.Mutex // guards the following
	lag        *lag.Meter
	overLimit  bool // the last scrape dropped series
}

// state has the sources of a running broker, or else the reason why it does not run.
type state struct {
	sources *Sources
	reason  string
	// loaded is set once the coordinators have been seen loaded. When a broker fails later, all the others load its
	// groups at the same time, and must stay in service.
	loaded atomic.Bool
}

// New returns a server that does not listen yet.
func New(c Config) *Server {
	s := &Server{
		config:   c,
		scrapes:  make(chan struct{}, maxScrapes),
		requests: newRequestStats(),
		syncs:    metrics.NewSet(),
		lateness: metrics.NewSet(),
	}
	s.Starting("opening the metadata and recovering logs")
	mux := http.NewServeMux()
	mux.HandleFunc("GET /metrics", s.serveMetrics)
	mux.HandleFunc("GET /health/live", s.serveLive)
	mux.HandleFunc("GET /health/ready", s.serveReady)
	mux.HandleFunc("GET /health/replicated", s.serveReplicated)
	s.http = &http.Server{
		Handler:      mux,
		ConnState:    headerlimit.Track,
		ReadTimeout:  httpTimeout,
		WriteTimeout: httpTimeout,
		IdleTimeout:  2 * time.Minute,
		ErrorLog:     slog.NewLogLogger(c.Logger.Handler(), slog.LevelWarn),
	}
	return s
}

// Listen begins to serve. Until Attach, the broker is live but not ready.
func (s *Server) Listen(ctx context.Context, n network.Network) error {
	c := &s.config
	l, err := n.Listen(ctx, "tcp", c.Address)
	if err != nil {
		return fmt.Errorf("gregor.metrics.listener %s cannot be used; is another process there? %w", c.Address, err)
	}
	s.addr = l.Addr().String()
	s.serving.Go(func() {
		if err := s.http.Serve(headerlimit.Listener(l)); !errors.Is(err, http.ErrServerClosed) {
			c.Logger.Error("metrics are no longer served", "address", s.addr, "error", err)
		}
	})
	c.Logger.Info("serving metrics and health checks", "address", s.addr)
	return nil
}

// servesNames reports whether the listener may name topics and groups. A limit of 0 leaves only the broker's own figures.
func (s *Server) servesNames() bool { return s.config.MaxSeries > 0 }

// Addr returns the address of the listener as host:port.
func (s *Server) Addr() string { return s.addr }

// Starting tells health checks which step of its start the broker is at.
func (s *Server) Starting(step string) { s.state.Store(&state{reason: "starting: " + step}) }

// Attach reports the broker as started and begins to export its metrics. It must be called at most once.
func (s *Server) Attach(sources Sources) {
	sources.Dirs.ObserveSyncs(s.syncObserver(syncFile), s.syncObserver(syncFilesystem))
	s.collecting.Lock()
	defer s.collecting.Unlock()
	s.lag = lag.NewMeter(sources.Peers, s.config.Now)
	s.state.Store(&state{sources: &sources})
}

// Detach reports the broker as shutting down. When it returns, no scrape uses the sources any more.
func (s *Server) Detach() {
	old := s.state.Swap(&state{reason: "shutting down"})
	s.collecting.Lock()
	defer s.collecting.Unlock()
	if old.sources != nil {
		_ = old.sources.Peers.Close() // no request is in flight
	}
}

// Fail reports the broker as neither live nor ready from now on.
func (s *Server) Fail(reason string) { s.failure.Store(new("failed: " + reason)) }

// Close closes the listener and its connections.
func (s *Server) Close() {
	s.Detach()
	_ = s.http.Close() // fails only if the listener is closed already
	s.serving.Wait()
}

// notReady returns why the broker is not ready, or "" if it is. A full or failed disk and a lost metadata session are
// no reasons: the broker still serves what it can, and taking it out of service would not help.
func (st *state) notReady() string {
	if st.sources == nil {
		return st.reason
	}
	if n := st.sources.Loading(); n > 0 && !st.loaded.Load() {
		return fmt.Sprintf("loading groups and transactions (partitions left: %d)", n)
	}
	st.loaded.Store(true)
	if failures := problem.List(st.sources.Checks()).Verdict(problem.Readiness).Failures; len(failures) > 0 {
		return failures[0].Public().String()
	}
	return ""
}

// NotReady returns the check of /health/ready for use without a listener. It needs only Checks and Loading.
func NotReady(sources *Sources) func() string { return (&state{sources: sources}).notReady }

func (s *Server) serveLive(w http.ResponseWriter, _ *http.Request) {
	if failure := s.failure.Load(); failure != nil {
		http.Error(w, *failure, http.StatusServiceUnavailable)
		return
	}
	fmt.Fprintln(w, "live")
}

// requireReady returns the sources of a broker that is ready. Otherwise it responds with the reason and returns nil.
func (s *Server) requireReady(w http.ResponseWriter) *Sources {
	st := s.state.Load()
	reason := st.notReady()
	if failure := s.failure.Load(); failure != nil {
		reason = *failure
	}
	if reason != "" {
		http.Error(w, reason, http.StatusServiceUnavailable)
		return nil
	}
	return st.sources
}

func (s *Server) serveReady(w http.ResponseWriter, _ *http.Request) {
	sources := s.requireReady(w)
	if sources == nil {
		return
	}
	fmt.Fprintln(w, "ready")
	for _, p := range problem.Join(sources.Problems()) {
		if !s.servesNames() {
			p = p.Redacted("gregor health has the details")
		}
		fmt.Fprintln(w, p.Label()+":", p)
	}
}

func (s *Server) serveReplicated(w http.ResponseWriter, r *http.Request) {
	sources := s.requireReady(w)
	if sources == nil {
		return
	}
	reason, warnings := sources.Replicas.check(r.Context(), sources, s.servesNames())
	if reason != "" {
		http.Error(w, reason, http.StatusServiceUnavailable)
		return
	}
	fmt.Fprintln(w, "replicated")
	for _, text := range warnings {
		fmt.Fprintln(w, "warning:", text)
	}
	for _, p := range problem.Join(sources.Checks()) {
		if p.Kind.Strict {
			fmt.Fprintln(w, "warning:", p.Public())
		}
	}
}

func (s *Server) serveMetrics(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
	if p := s.pageIfHung(); p != nil {
		_, _ = p.WriteTo(w)
		return
	}
	select {
	case s.scrapes <- struct{}{}:
		defer func() { <-s.scrapes }()
	case <-r.Context().Done():
		return
	}
	_, _ = s.collect(r.Context()).WriteTo(w) // fails only if the scraper is gone
}
