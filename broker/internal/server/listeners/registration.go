package listeners

import (
	"context"
	"net"
	"os"
	"slices"

	"gregor/broker/internal/core/cluster"
	"gregor/internal/config"
	"gregor/internal/meta"
)

// Endpoints returns advertised.listeners, or else the listeners as they are configured.
func (s *Set) Endpoints() []meta.Endpoint { return endpoints(s.settings(), *s.bound.Load()) }

func endpoints(conf *config.Server, bound []listener) []meta.Endpoint {
	all := conf.Advertised
	if len(all) == 0 {
		for _, l := range bound {
			all = append(all, l.Listener)
		}
	}
	if len(all) == 0 { // nothing is bound yet
		all = conf.Listeners
	}
	out := make([]meta.Endpoint, len(all))
	for i, l := range all {
		protocol := conf.Protocol(l.Name)
		if b, ok := named(bound, l.Name); ok {
			protocol = b.protocol
		}
		out[i] = meta.Endpoint{Listener: l.Name, Protocol: protocol.String(), Host: l.Host, Port: l.Port}
	}
	return out
}

// Registered returns the endpoints for other brokers and tools: advertised.listeners, or else the listeners with the
// ports that they are bound to and the host's name in place of a wildcard address.
func (s *Set) Registered() []meta.Endpoint {
	conf, bound := s.settings(), *s.bound.Load()
	all := endpoints(conf, bound)
	if len(conf.Advertised) > 0 {
		return all
	}
	for i, l := range bound {
		_, all[i].Port = splitAddr(l.addr)
		if l.Host == "" || net.ParseIP(l.Host).IsUnspecified() {
			if name, err := os.Hostname(); err == nil {
				all[i].Host = name
			}
		}
	}
	return all
}

// updateRegistration writes the broker's endpoints to the metadata and the cluster cache, if they have changed.
func (s *Set) updateRegistration(ctx context.Context) error {
	now := s.Endpoints()
	if s.clustered {
		now = s.Registered()
	}
	known := s.cluster.Snapshot()
	if i, ok := known.Find(known.Self); !ok || slices.Equal(known.Brokers[i].Node.Endpoints, now) {
		return nil
	}
	if err := s.control.Readdress(ctx, now); err != nil {
		return err
	}
	s.cluster.Update(func(next *cluster.Snapshot) {
		if i, ok := next.Find(next.Self); ok {
			next.Brokers[i].Node.Endpoints = now
		}
	})
	return nil
}
