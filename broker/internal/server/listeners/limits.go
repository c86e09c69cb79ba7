package listeners

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"time"

	"gregor/internal/config"
	"gregor/wire"
)

const lookupTimeout = 5 * time.Second

// Limits returns the limits on open connections. It resolves the host names in max.connections.per.ip.overrides.
func Limits(conf *config.Server, logger *slog.Logger) wire.Limits {
	limits := wire.Limits{
		MaxConns:      int(conf.MaxConnections),
		MaxConnsPerIP: int(conf.MaxConnectionsPerIP),
		PerListener:   map[string]int{},
	}
	if reservedForNodes(conf) {
		limits.Exempt = conf.InterBrokerListener
	}
	for name, l := range conf.OfListener {
		if l.MaxConnections > 0 {
			limits.PerListener[name] = int(l.MaxConnections)
		}
	}
	for _, o := range conf.ConnectionOverrides {
		ips, err := resolve(o.Host)
		if err != nil {
			logger.Warn("host of max.connections.per.ip.overrides is not known, its limit has no effect",
				"host", o.Host, "error", err)
		}
		for _, ip := range ips {
			if limits.PerIP == nil {
				limits.PerIP = map[netip.Addr]int{}
			}
			limits.PerIP[ip.Unmap()] = int(o.Limit)
		}
	}
	return limits
}

// reservedForNodes reports whether the inter-broker listener is free of the limits of the whole broker, so that clients
// cannot lock other brokers out. As in Kafka, it is if clients have another listener.
func reservedForNodes(conf *config.Server) bool { return conf.InCluster() && len(conf.Listeners) > 1 }

// Unpaced reports whether a listener is free of max.connection.creation.rate.
func Unpaced(conf *config.Server, listener string) bool {
	return listener == conf.InterBrokerListener && reservedForNodes(conf) && conf.OfListener[listener].ConnectionRate <= 0
}

func resolve(host string) ([]netip.Addr, error) {
	if ip, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{ip.WithZone("")}, nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
}

// AcceptRates returns max.connection.creation.rate by listener name, and the rate of the whole broker under "".
func AcceptRates(conf *config.Server) map[string]float64 {
	rates := map[string]float64{"": float64(conf.ConnectionRate)}
	for name, l := range conf.OfListener {
		if l.ConnectionRate > 0 {
			rates[name] = float64(l.ConnectionRate)
		}
	}
	return rates
}
