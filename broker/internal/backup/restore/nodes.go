package restore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"gregor/broker/internal/backup"
	"gregor/broker/internal/core/metanode"
	"gregor/broker/internal/core/network"
	"gregor/broker/internal/quorum/formation"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/internal/config"
	"gregor/internal/meta"
)

// nodes are the brokers of the new cluster.
type nodes struct {
	self int32
	all  []int32
}

func findNodes(ctx context.Context, conf *config.Server, ids []int32) (n nodes, err error) {
	n.self, n.all = conf.NodeID, slices.Compact(slices.Sorted(slices.Values(ids)))
	c := conf.Cluster
	switch {
	case !conf.InQuorum() && len(ids) > 0:
		return n, errors.New("--node-ids is for a cluster; add --cluster, or set node.id for a single broker")
	case !conf.InQuorum():
		n.self = max(n.self, 0)
		n.all = []int32{n.self}
		return n, nil
	case len(c.Nodes) < formation.MinNodes:
		return n, fmt.Errorf("--cluster %s is too short; list at least %d nodes, or leave it out for a single broker",
			strings.Join(c.Nodes, ","), formation.MinNodes)
	case n.self >= 0 || len(ids) > 0:
		if len(n.all) != len(c.Nodes) || n.all[0] < 0 || !slices.Contains(n.all, n.self) {
			err = fmt.Errorf("a restore has to know the ids of all %d nodes; set node.id on each and list them in "+
				"--node-ids, or leave out both", len(c.Nodes))
		}
		return n, err
	}
	address, err := formation.FindSelf(ctx, network.System{}, c.Nodes, c.Address, int(c.Port))
	for _, entry := range c.Nodes {
		n.all = append(n.all, formation.Position(c.Nodes, entry))
	}
	n.self = formation.Position(c.Nodes, address)
	return n, err
}

// place returns the replicas of the i-th partition. It keeps the old ones if they all exist, since they may follow racks.
func (n nodes) place(old []int32, i int) []int32 {
	if len(old) > 0 && !slices.ContainsFunc(old, func(id int32) bool { return !slices.Contains(n.all, id) }) {
		return old
	}
	return n.spread(len(old), i)
}

func (n nodes) spread(count, i int) (replicas []int32) {
	for k := range max(1, min(count, len(n.all))) {
		replicas = append(replicas, n.all[(i+k)%len(n.all)])
	}
	return replicas
}

// newTree returns the metadata of the new cluster. Only this node has logs, so it is the only member of each ISR. Where
// it is not to stay a replica, a reassignment is under way, which the controller completes.
func (p *plan) newTree(backupNumber []byte) backup.Tree {
	tree, self, placed := maps.Clone(p.backup.Tree), p.nodes.self, 0
	tree[meta.ClusterIDPath], tree[backup.NumberNode] = meta.EncodeClusterID(p.clusterID), backupNumber
	tree[meta.ControllerEpochPath] = meta.EncodeEpoch(0)
	if p.hadUsers { // with epoch 0, the start would create the users of the settings, even those that were deleted
		tree[meta.ControllerEpochPath] = meta.EncodeEpoch(1)
	}
	if p.Settings.InQuorum() {
		tree[metadatadir.SeedPath] = []byte(strings.Join(p.Settings.Cluster.Nodes, ","))
	}
	if c := p.Settings.Cluster; len(p.NodeIDs) == 0 {
		for _, address := range c.Nodes { // an empty node gets an id that has replicas only if it has that id's address
			tree[fmt.Sprint(metanode.MembersPath, "/", formation.Position(c.Nodes, address))] = []byte(address)
		}
	}
	for _, t := range p.topics {
		node := meta.TopicNode{ID: t.id, Replicas: meta.Replicas{}, Adding: meta.Replicas{}, Removing: meta.Replicas{}}
		for _, part := range t.partitions {
			replicas := p.nodes.place(part.replicas, placed)
			if placed++; !slices.Contains(replicas, self) {
				node.Adding[part.Index], node.Removing[part.Index] = replicas[:1], []int32{self}
				replicas = append(slices.Clone(replicas), self)
			}
			node.Replicas[part.Index] = replicas
		}
		tree[meta.TopicPath(t.name)] = node.Encode()
	}
	return tree
}
