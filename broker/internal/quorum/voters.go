package quorum

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"gregor/broker/internal/quorum/discovery"
	"gregor/broker/internal/quorum/route"
	"gregor/broker/internal/quorum/store"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/internal/config"
	"gregor/internal/protocol/voters"
)

const (
	defaultPort       = 9092
	votersLogInterval = 10 * time.Second
)

// listedVoters reports false unless gregor.cluster is the list of KRaft's voters.
func listedVoters(conf *config.Server) (voters.Set, bool) {
	return voters.Listed(conf.Static().Values)
}

// DependsOn reports whether the node finds its cluster through a list of keys that otherwise have no effect.
func DependsOn(conf *config.Server, keys string) bool {
	_, ok := listedVoters(conf)
	return ok && strings.Contains(keys, "controller.quorum.voters")
}

// findVoters replaces a gregor.cluster that lists KRaft's controller listeners with the nodes' inter-broker addresses.
func (n *Node) findVoters(ctx context.Context) (err error) {
	settings := n.config.Gate.Settings
	conf := settings.Current()
	set, ok := listedVoters(conf)
	host, _, _ := net.SplitHostPort(set.Controllers[set.Self])
	own := cmp.Or(conf.Cluster.Address, net.JoinHostPort(host, fmt.Sprint(cmp.Or(conf.Cluster.Port, defaultPort))))
	if !ok || slices.Contains(conf.Cluster.Nodes, own) {
		return nil
	}
	if n.discovery, err = discovery.Start(ctx, n.config.Gate.Listeners.Hosts(), set, own); err != nil {
		return err
	}
	var logged time.Time
	nodes, err := n.discovery.Find(ctx, storedMembers(conf, own), func(reason string) {
		n.config.Progress(reason)
		if time.Since(logged) >= votersLogInterval {
			n.config.Logger.Info("waiting for the other voters", "reason", reason)
			logged = time.Now()
		}
	})
	if err != nil {
		return err
	}
	n.address = config.Layer{Origin: "controller.quorum.voters", Kind: config.DerivedLine, Values: map[string]string{
		"gregor.cluster": strings.Join(nodes, ","), "gregor.cluster.address": own,
	}}
	if conf, _, err = config.NewServer(n.address, conf.Static()); err == nil {
		settings.SetStatic(conf)
	}
	return err
}

// storedMembers returns the addresses in the quorum's log by node id. It returns nil if this node has had another
// address, because it may then be a copy, whose log leads to the original. A damaged directory is reported later.
func storedMembers(conf *config.Server, own string) map[int32]string {
	dir, err := store.Find(metadatadir.SearchPath(conf)...)
	if err != nil || dir == "" {
		return nil
	}
	stored, err := store.ReadOffline(dir)
	if err != nil {
		return nil
	}
	members := map[int32]string{}
	for _, s := range stored.Servers {
		if !route.IsUnknown(s.Address) {
			members[s.Node] = s.Address
		}
	}
	if members[stored.Identity.Self.Node] != own {
		return nil
	}
	return members
}
