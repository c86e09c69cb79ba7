package quorum

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"gregor/broker/internal/quorum/formation"
	"gregor/broker/internal/quorum/store"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/internal/config"
	"gregor/internal/limits/backoff"
)

// The name of a new container may be unknown, or lead to its predecessor, until the caches of the DNS have expired.
const (
	namesWait     = time.Minute
	namesInterval = 500 * time.Millisecond
)

// findAddress finds this node in gregor.cluster, and returns the settings with the listeners that follow from that.
func (n *Node) findAddress(ctx context.Context) (*config.Server, error) {
	settings := n.config.Gate.Settings
	conf := settings.Current()
	c := conf.Cluster
	address, err := awaitOwnName(ctx, n.config.Logger, n.config.Progress, formerName(conf), func() (string, error) {
		return formation.FindSelf(ctx, n.config.Gate.Listeners.Hosts(), c.Nodes, c.Address, int(c.Port))
	})
	if err != nil || c.Address == address {
		return conf, err
	}
	if c.Address != "" {
		return nil, fmt.Errorf("this node is %s in --cluster, but its inter-broker listener is advertised as %s: "+
			"use the same name in both", address, c.Address)
	}
	n.address = config.Layer{Origin: "gregor.cluster", Values: map[string]string{"gregor.cluster.address": address}}
	if conf, _, err = config.NewServer(n.address, conf.Static()); err == nil {
		settings.SetStatic(conf)
	}
	return conf, err
}

// formerName returns the entry of the list that this node had at its last run, if only the DNS says which it has now.
// A directory that cannot be read is reported later in the start.
func formerName(conf *config.Server) string {
	isName := func(node string) bool {
		_, err := netip.ParseAddrPort(node)
		return err != nil
	}
	if conf.Cluster.Address != "" || !slices.ContainsFunc(conf.Cluster.Nodes, isName) {
		return ""
	}
	dir, err := store.Find(metadatadir.SearchPath(conf)...)
	if err != nil || dir == "" {
		return ""
	}
	stored, err := store.ReadOffline(dir)
	if err != nil {
		return ""
	}
	for _, s := range stored.Servers {
		if s.Member == stored.Identity.Self && isName(s.Address) && slices.Contains(conf.Cluster.Nodes, s.Address) {
			return s.Address
		}
	}
	return ""
}

// awaitOwnName repeats find for as long as a change in the DNS could make it succeed, but at most for namesWait. It waits
// as long before it accepts another entry than the former one, because a new container may get the IP address of another.
func awaitOwnName(
	ctx context.Context, logger *slog.Logger, progress func(string), former string, find func() (string, error),
) (string, error) {
	deadline := time.Now().Add(namesWait)
	for first := true; ; first = false {
		address, err := find()
		if ctx.Err() != nil {
			return "", ctx.Err()
		}
		switch {
		case time.Now().After(deadline):
			return address, err
		case err == nil && former != "" && address != former && !hasHostname(address):
			err = fmt.Errorf("this node was %s, but only %s resolves to this machine; if that is intended, set "+
				"gregor.cluster.address", former, address)
		case !errors.Is(err, formation.ErrNoOwnName):
			return address, err
		}
		if first {
			logger.Warn("waiting for a listed name to resolve to this machine", "limit", namesWait, "reason", err)
		}
		progress(err.Error())
		if err := backoff.Sleep(ctx, namesInterval); err != nil {
			return "", err
		}
	}
}

// hasHostname reports whether an entry has this machine's own name, which stale DNS cannot bring about.
func hasHostname(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	name, err := os.Hostname()
	return err == nil && strings.HasPrefix(strings.ToLower(host)+".", strings.ToLower(name)+".")
}

// Settings returns what the node has added to the static settings. A reload must keep it.
func (n *Node) Settings() config.Layer { return n.address }

// warnOfLoopback reports an inter-broker listener that the other machines of the list cannot reach. That is easy to
// get, because Debian resolves a machine's own name to 127.0.1.1. It is no error, since a proxy may forward to it.
func warnOfLoopback(logger *slog.Logger, bound net.Addr, c config.Cluster) {
	listener, err := netip.ParseAddrPort(bound.String())
	if err != nil || !listener.Addr().IsLoopback() {
		return
	}
	own, _, _ := net.SplitHostPort(c.Address)
	for _, node := range c.Nodes {
		if host, _, _ := net.SplitHostPort(node); host != own && !(config.Listener{Host: host}).IsLoopback() {
			logger.Warn("the inter-broker listener is on a loopback address, which other machines cannot reach",
				"address", listener, "node", node,
				"fix", fmt.Sprintf("leave out its host in listeners or --listen, as in :%d", listener.Port()))
			return
		}
	}
}
