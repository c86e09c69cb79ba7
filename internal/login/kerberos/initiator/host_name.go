package initiator

import (
	"context"
	"net"
	"slices"
	"strings"
)

// resolver is the part of net.Resolver that completes host names.
type resolver interface {
	LookupHost(ctx context.Context, host string) ([]string, error)
	LookupAddr(ctx context.Context, address string) ([]string, error)
}

// fullName returns the name that Java puts into a broker's principal: that of an IP address, or the longer form of a
// short name. It does not follow an alias to another name, with which DNS would decide which server is trusted. A
// lookup that fails leaves the host as it is.
func (m *Mechanism) fullName(ctx context.Context, host string) string {
	if net.ParseIP(host) != nil {
		return m.nameOf(ctx, []string{host}, "", host)
	}
	if !m.conf.CompletesHostNames() {
		return host
	}
	addresses, _ := m.dns.LookupHost(ctx, host)
	return m.nameOf(ctx, addresses, host+".", host)
}

// nameOf returns the first name of the addresses that has the prefix and leads back to its address.
func (m *Mechanism) nameOf(ctx context.Context, addresses []string, prefix, fallback string) string {
	for _, address := range addresses {
		names, _ := m.dns.LookupAddr(ctx, address)
		for _, name := range names {
			name = normalHost(name)
			if !strings.HasPrefix(name, prefix) {
				continue
			}
			back, _ := m.dns.LookupHost(ctx, name)
			if slices.ContainsFunc(back, func(a string) bool { return net.ParseIP(a).Equal(net.ParseIP(address)) }) {
				return name
			}
		}
	}
	return fallback
}

func normalHost(name string) string { return strings.ToLower(strings.TrimSuffix(name, ".")) }
