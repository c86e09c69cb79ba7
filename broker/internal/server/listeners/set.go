package listeners

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/internal/core/cluster"
	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/core/dialing"
	"gregor/broker/internal/core/jobs"
	"gregor/broker/internal/core/kafkaerr"
	"gregor/broker/internal/core/network"
	"gregor/broker/internal/core/peers"
	"gregor/broker/internal/security/audit"
	"gregor/broker/internal/security/authn"
	"gregor/broker/internal/security/sasl"
	"gregor/broker/internal/security/tlsconfig"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/internal/sockerr"
	"gregor/log/vfs"
	"gregor/wire"
)

// Config has what a Set needs.
type Config struct {
	Initial  *config.Server        // the static settings at the start
	Settings func() *config.Server // those in effect
	Cluster  *cluster.Cache
	Audit    *audit.Log
	Jobs     *jobs.Supervisor
	Logger   *slog.Logger
	Now      func() time.Time
	FS       vfs.FS // of the log directories
}

// Set is the listeners of one broker.
type Set struct {
	initial      *config.Server
	settings     func() *config.Server
	cluster      *cluster.Cache
	audit        *audit.Log
	logger       *slog.Logger
	now          func() time.Time
	tls          *tlsconfig.Set
	sasl         *sasl.Set
	hosts        *network.Hosts
	gateways     func() []netip.Addr
	peerSecurity *peers.Security // nil for PLAINTEXT
	attempts     dialing.Pool[*peers.Conn]
	dialed       dialedAddresses

	jobs       *jobs.Supervisor
	life       context.Context // ends with Close
	stop       context.CancelFunc
	running    sync.WaitGroup
	refreshing sync.Once     // starts refreshKeys
	changed    chan struct{} // wakes the check of the login after new settings

	secured atomic.Bool // set once the stores and logins have been loaded
	opening sync.Mutex  // keeps ChangeSecrets and Open apart

	// Set by Open.
	server    *wire.Server
	control   *controller.Controller
	clustered bool

	early *listener // bound by OpenInterBroker, until Open takes it over

	bound atomic.Pointer[[]listener] // in the order of the configuration
}

// listener is a configured listener and the addresses that it is bound to.
type listener struct {
	config.Listener
	protocol   config.SecurityProtocol
	authn      *authn.Listener  // nil for PLAINTEXT
	protection *wire.Protection // nil for PLAINTEXT
	addr       net.Addr
	ipv6       net.Addr // ::1 beside 127.0.0.1, or nil
}

// New returns a Set with nothing bound.
func New(c Config) *Set {
	s := &Set{
		initial: c.Initial, settings: c.Settings, cluster: c.Cluster, audit: c.Audit, logger: c.Logger, now: c.Now,
		tls: tlsconfig.NewSet(c.Logger), sasl: sasl.NewSet(c.Logger, c.Now),
		hosts: network.NewHosts(network.System{}, c.Logger), jobs: c.Jobs, changed: make(chan struct{}, 1),
		gateways: sync.OnceValue(readGateways),
	}
	s.life, s.stop = context.WithCancel(context.Background())
	s.sasl.KeepReplaysIn(c.FS, c.Initial.LogDirs)
	s.tls.KeepRevocationsIn(c.FS, c.Initial.LogDirs)
	s.peerSecurity = s.newPeerSecurity()
	s.bound.Store(new([]listener))
	return s
}

// Open binds the configured listeners. If dynamic listeners cannot be bound, it uses the static ones, because nobody
// could connect to correct them otherwise. It does not do so if that could drop any protection. A clustered broker is
// one that shares its metadata with others.
func (s *Set) Open(ctx context.Context, server *wire.Server, control *controller.Controller, clustered bool) error {
	s.opening.Lock()
	defer s.opening.Unlock()
	s.server, s.control, s.clustered = server, control, clustered
	if s.early != nil {
		return s.openRest()
	}
	wanted := s.settings()
	protected := func(l config.Listener) bool { return wanted.Protocol(l.Name) != config.ProtocolPlaintext }
	err := s.open(wanted)
	if err != nil && !slices.Equal(wanted.Listeners, s.initial.Listeners) && !slices.ContainsFunc(wanted.Listeners, protected) {
		s.logger.Error("listeners that were set at run time cannot be bound, those of the file are used", "error", err)
		err = s.open(s.initial)
	}
	if err != nil || clustered { // a clustered broker registers when it joins the cluster
		return err
	}
	return s.updateRegistration(ctx)
}

func (s *Set) open(conf *config.Server) error {
	p, err := s.prepare(conf)
	if err != nil {
		return err
	}
	bound, err := s.bind(p, conf.Listeners)
	if err != nil {
		return err
	}
	s.commit(p)
	s.bound.Store(&bound)
	s.warnOfOpen(bound, conf)
	return nil
}

// Addrs returns the addresses that the listeners are bound to, in the order of the configuration.
func (s *Set) Addrs() (addrs []net.Addr) {
	for _, l := range *s.bound.Load() {
		addrs = append(addrs, l.addr)
	}
	return addrs
}

// Change moves to the listeners of conf, with its key stores and users. It binds the new ones, calls commit, and then
// closes the old ones and updates the broker's registration. After an error nothing has changed.
// Calls must not overlap.
func (s *Set) Change(ctx context.Context, conf *config.Server, commit func() error) error {
	p, err := s.prepareChange(conf)
	if err != nil {
		return err
	}
	old, wanted := *s.bound.Load(), conf.Listeners
	missing := slices.DeleteFunc(slices.Clone(wanted), func(l config.Listener) bool { return index(old, l) >= 0 })
	added, err := s.bind(p, missing)
	if err != nil {
		return kafkaerr.New(kerr.InvalidRequest, "%s", err)
	}
	if err := commit(); err != nil {
		s.unbind(added)
		return err
	}
	s.commit(p)
	s.warnOfOpen(added, conf)
	both := slices.Concat(old, added)
	next := make([]listener, len(wanted))
	for i, l := range wanted {
		next[i] = both[index(both, l)]
	}
	s.bound.Store(&next)
	s.unbind(slices.DeleteFunc(both, func(l listener) bool { return slices.Contains(next, l) }))
	// A broker that has lost its registration writes the new addresses when it registers again.
	if err := s.updateRegistration(ctx); err != nil && !errors.Is(err, context.Canceled) && !errors.Is(err, meta.ErrNoNode) {
		s.logger.Error("new addresses are in force but could not be made known", "error", err)
	}
	return nil
}

func index(bound []listener, l config.Listener) int {
	return slices.IndexFunc(bound, func(b listener) bool { return b.Listener == l })
}

func named(bound []listener, name string) (listener, bool) {
	if i := slices.IndexFunc(bound, func(b listener) bool { return b.Name == name }); i >= 0 {
		return bound[i], true
	}
	return listener{}, false
}

// bind binds all the wanted listeners or none.
func (s *Set) bind(p plan, wanted []config.Listener) ([]listener, error) {
	var bound []listener
	for _, address := range wanted {
		l := s.newListener(p, address)
		addr, err := s.server.Listen(l.Name, net.JoinHostPort(l.Host, strconv.Itoa(int(l.Port))), l.protection)
		if err != nil {
			s.unbind(bound)
			return nil, err
		}
		l.addr = addr
		bound = append(bound, l)
	}
	for i := range bound { // last, because one of the listeners may ask for ::1 itself
		bound[i].ipv6 = s.bindIPv6Loopback(bound[i])
	}
	return bound, nil
}

// bindIPv6Loopback binds ::1 for a listener on 127.0.0.1: on most systems "localhost" resolves to ::1 first, and some
// clients give up when that address refuses them. It returns nil for other listeners and on machines without IPv6.
func (s *Set) bindIPv6Loopback(l listener) net.Addr {
	host, port, err := net.SplitHostPort(l.addr.String())
	if err != nil || host != "127.0.0.1" {
		return nil
	}
	ipv6 := net.JoinHostPort("::1", port)
	addr, err := s.server.Listen(l.Name, ipv6, l.protection)
	if errors.Is(err, sockerr.AddrInUse) {
		s.logger.Warn("the IPv6 loopback address is in use, so clients of localhost may miss this listener; "+
			"give them 127.0.0.1", "listener", l.Name, "address", ipv6)
	}
	return addr
}

func (s *Set) unbind(bound []listener) {
	for _, l := range bound {
		s.server.Unlisten(l.addr)
		if l.ipv6 != nil {
			s.server.Unlisten(l.ipv6)
		}
	}
}
