package formation

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"gregor/broker/internal/core/network"
	"gregor/internal/sockerr"
)

const lookupTimeout = 5 * time.Second

// ErrNoOwnName is a list that lacks this node, unless one of its host names comes to resolve to this machine.
var ErrNoOwnName = errors.New("this node is not in --cluster")

// FindSelf returns the entry of nodes that is this node: its advertised address, which may be empty, or else the one
// address of this machine with the port of the inter-broker listener. Port 0 matches every port.
func FindSelf(ctx context.Context, n network.Network, nodes []string, advertised string, port int) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	return findSelf(nodes, advertised, port, func(host string) (bool, error) { return isLocal(ctx, n, host) })
}

func findSelf(nodes []string, advertised string, port int, isLocal func(host string) (bool, error)) (string, error) {
	if i := slices.IndexFunc(nodes, func(n string) bool { return strings.EqualFold(n, advertised) }); i >= 0 {
		return nodes[i], nil
	}
	local, errs := make([]bool, len(nodes)), make([]error, len(nodes))
	var lookups sync.WaitGroup
	hasNames := false
	for i, address := range nodes {
		if host, p, err := net.SplitHostPort(address); err == nil && (port == 0 || p == strconv.Itoa(port)) {
			_, err := netip.ParseAddr(host)
			hasNames = hasNames || err != nil
			lookups.Go(func() { local[i], errs[i] = isLocal(host) })
		}
	}
	lookups.Wait()
	var found, unknown []string
	for i, address := range nodes {
		if local[i] {
			found = append(found, address)
		} else if errs[i] != nil {
			unknown = append(unknown, fmt.Sprintf("%s: %v", address, errs[i]))
		}
	}
	if len(found) == 1 {
		return found[0], nil
	}
	list, here := strings.Join(nodes, ","), "this machine"
	if port != 0 {
		here += fmt.Sprint(" with port ", port)
	}
	if len(found) > 1 {
		return "", fmt.Errorf("--cluster %s has several addresses of %s (%s): list each node once, and choose "+
			"this node's entry with --listen PORT or advertised.listeners", list, here, strings.Join(found, ", "))
	}
	cause := "no entry is an address of " + here
	if advertised != "" {
		cause += ", or the advertised address " + advertised
	}
	if unknown != nil {
		cause += " (" + strings.Join(unknown, "; ") + ")"
	}
	problem := fmt.Sprintf("%s: %s; add it to the list, or name its entry in gregor.cluster.address or "+
		"advertised.listeners", list, cause)
	if hasNames && advertised == "" {
		return "", fmt.Errorf("%w %s", ErrNoOwnName, problem)
	}
	return "", errors.New("this node is not in --cluster " + problem)
}

func isLocal(ctx context.Context, n network.Network, host string) (bool, error) {
	ips, err := n.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return false, fmt.Errorf("cannot resolve it: %w", err)
	}
	if slices.ContainsFunc(ips, netip.Addr.IsLoopback) {
		return true, nil
	}
	return hasAddress(ips, net.InterfaceAddrs)
}

// hasAddress reports whether one of ips is an address of this machine.
func hasAddress(ips []netip.Addr, list func() ([]net.Addr, error)) (bool, error) {
	own, err := list()
	if err != nil { // on Linux the list needs a netlink socket, which a sandbox may forbid
		local, errBind := canBind(ips)
		if errBind != nil {
			return false, fmt.Errorf("cannot list the addresses of this machine, which under systemd needs AF_NETLINK in "+
				"RestrictAddressFamilies: %w, and %w", err, errBind)
		}
		return local, nil
	}
	for _, address := range own {
		prefix, _ := netip.ParsePrefix(address.String())
		if slices.ContainsFunc(ips, func(ip netip.Addr) bool { return ip.Unmap().WithZone("") == prefix.Addr() }) {
			return true, nil
		}
	}
	return false, nil
}

// canBind is only the second choice, because with net.ipv4.ip_nonlocal_bind every address can be bound.
func canBind(ips []netip.Addr) (ok bool, failure error) {
	for _, ip := range ips {
		socket, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(ip.Unmap(), 0)))
		if err == nil {
			return true, socket.Close()
		}
		if !errors.Is(err, sockerr.AddrNotAvailable) {
			failure = err
		}
	}
	return false, failure
}
