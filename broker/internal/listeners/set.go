package listeners

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"sync/atomic"
	"syscall"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/broker/config"
	"gregor/broker/controller"
	"gregor/broker/internal/cluster"
	"gregor/broker/internal/kafkaerr"
	"gregor/wire"
)

// Set is the listeners of one broker.
type Set struct {
	initial  *config.Server // the static settings at the start
	settings func() *config.Server
	cluster  *cluster.Cache
	logger   *slog.Logger

	// Set by Open.
	server    *wire.Server
	control   *controller.Controller
	clustered bool

	bound atomic.Pointer[[]listener] // in the order of the configuration
}

// listener is a configured listener and the addresses that it is bound to.
type listener struct {
	config.Listener
	addr net.Addr
	ipv6 net.Addr // ::1 beside 127.0.0.1, or nil
}

// New returns a Set with nothing bound. Initial has the static settings and settings returns the current ones.
func New(initial *config.Server, settings func() *config.Server, cache *cluster.Cache, logger *slog.Logger) *Set {
	s := &Set{initial: initial, settings: settings, cluster: cache, logger: logger}
	s.bound.Store(new([]listener))
	return s
}

// Open binds the configured listeners. If dynamic listeners cannot be bound, it uses the static ones, because nobody
// could connect to correct them otherwise. A clustered broker is one that shares its metadata with others.
func (s *Set) Open(ctx context.Context, server *wire.Server, control *controller.Controller, clustered bool) error {
	s.server, s.control, s.clustered = server, control, clustered
	wanted := s.settings().Listeners
	bound, err := s.bind(wanted)
	if err != nil && !slices.Equal(wanted, s.initial.Listeners) {
		s.logger.Error("listeners that were set at run time cannot be bound, those of the file are used", "error", err)
		bound, err = s.bind(s.initial.Listeners)
	}
	if err != nil {
		return err
	}
	s.bound.Store(&bound)
	if clustered {
		return nil // it registers when it joins the cluster
	}
	return s.updateRegistration(ctx)
}

// Addrs returns the addresses that the listeners are bound to, in the order of the configuration.
func (s *Set) Addrs() (addrs []net.Addr) {
	for _, l := range *s.bound.Load() {
		addrs = append(addrs, l.addr)
	}
	return addrs
}

// Change moves to the wanted listeners. It binds the new ones, calls commit, and then closes the old ones and updates
// the broker's registration. If binding or commit fails, nothing has changed. Calls must not overlap.
func (s *Set) Change(ctx context.Context, wanted []config.Listener, commit func() error) error {
	old := *s.bound.Load()
	missing := slices.DeleteFunc(slices.Clone(wanted), func(l config.Listener) bool { return index(old, l) >= 0 })
	added, err := s.bind(missing)
	if err != nil {
		return kafkaerr.New(kerr.InvalidRequest, "%s", err)
	}
	if err := commit(); err != nil {
		s.unbind(added)
		return err
	}
	both := slices.Concat(old, added)
	next := make([]listener, len(wanted))
	for i, l := range wanted {
		next[i] = both[index(both, l)]
	}
	s.bound.Store(&next)
	s.unbind(slices.DeleteFunc(both, func(l listener) bool { return slices.Contains(next, l) }))
	if err := s.updateRegistration(ctx); err != nil && !errors.Is(err, context.Canceled) {
		s.logger.Error("new addresses are in force but could not be made known", "error", err)
	}
	return nil
}

func index(bound []listener, l config.Listener) int {
	return slices.IndexFunc(bound, func(b listener) bool { return b.Listener == l })
}

// bind binds all the wanted listeners or none.
func (s *Set) bind(wanted []config.Listener) ([]listener, error) {
	var bound []listener
	for _, l := range wanted {
		addr, err := s.server.Listen(l.Name, net.JoinHostPort(l.Host, strconv.Itoa(int(l.Port))))
		if err != nil {
			s.unbind(bound)
			return nil, err
		}
		bound = append(bound, listener{Listener: l, addr: addr})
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
	addr, err := s.server.Listen(l.Name, ipv6)
	if errors.Is(err, syscall.EADDRINUSE) {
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
