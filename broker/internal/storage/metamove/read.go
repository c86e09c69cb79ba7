package metamove

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"gregor/broker/internal/core/controller"
	"gregor/internal/meta"
)

// Node is one node of a tree.
type Node struct {
	Path string
	Data []byte
}

// Read returns the nodes of a tree that outlive sessions, parents before children. Left out are brokers and the controller that live, consumers of
// Kafka 0.8 that do, notifications, marks of moves, the built-in quorum's own nodes, and what is not of the cluster.
func Read(ctx context.Context, tree meta.Tree) ([]Node, error) {
	var all []Node
	level := []string{"/"}
	for len(level) > 0 {
		var mu sync.Mutex
		var next []string
		err := controller.InParallel(len(level), func(i int) error {
			node, children, err := read(ctx, tree, level[i])
			if errors.Is(err, meta.ErrNoNode) {
				return nil // gone meanwhile: somebody writes to the tree
			}
			if err != nil {
				return err
			}
			mu.Lock()
			defer mu.Unlock()
			if node.Path != "/" {
				all = append(all, node)
			}
			next = append(next, children...)
			return nil
		})
		if err != nil {
			return nil, err
		}
		level = next
	}
	slices.SortFunc(all, func(a, b Node) int { return strings.Compare(a.Path, b.Path) })
	return withoutMarksParent(all), nil
}

// withoutMarksParent drops the parent of the marks where that has nothing but marks.
func withoutMarksParent(all []Node) []Node {
	for i, n := range all {
		if n.Path == markParent {
			if i+1 < len(all) && strings.HasPrefix(all[i+1].Path, markParent+"/") {
				break
			}
			return slices.Delete(all, i, i+1)
		}
	}
	return all
}

// read reads one node and lists the children that are moved.
func read(ctx context.Context, tree meta.Tree, path string) (node Node, children []string, err error) {
	node.Path = path
	if node.Data, _, err = tree.Get(ctx, path); err != nil {
		return node, nil, err
	}
	names, err := tree.Children(ctx, path)
	if err != nil {
		return node, nil, err
	}
	parent := strings.TrimSuffix(path, "/")
	for _, name := range names {
		if child := parent + "/" + name; moved(child) {
			children = append(children, child)
		}
	}
	return node, children, nil
}

// ours says whether a node below the root is one of Kafka 3.9's schema (ZkData.scala) or of gregor. In a ZooKeeper that is used without a path there may be
// nodes of others, HBase's or those of another Kafka, and ZooKeeper's own.
func ours(name string) bool {
	switch name {
	case "admin", "brokers", "cluster", "config", "consumers", "controller_epoch", "delegation_token", "feature", "isr_change_notification", "kafka-acl",
		"kafka-acl-changes", "kafka-acl-extended", "kafka-acl-extended-changes", "latest_producer_id_block", "log_dir_event_notification", "migration":
		return true
	}
	return name == markParent[1:]
}

// moved says whether a node, and what is below it, is of the cluster and outlives the sessions of those who made it.
func moved(path string) bool {
	if path == MovedPath || path == UnfinishedPath || path == quorumPath {
		return false
	}
	parent := path[:strings.LastIndexByte(path, '/')]
	switch parent {
	case "":
		return ours(path[1:])
	case meta.BrokersPath, meta.ConfigChangesPath, meta.ISRChangesPath, meta.LogDirEventsPath,
		"/kafka-acl-changes", "/kafka-acl-extended-changes", "/delegation_token/token_changes":
		return false
	}
	part := strings.Split(path, "/")
	if len(part) >= 5 && part[1] == "consumers" { // /consumers/GROUP/ids/CONSUMER, /consumers/GROUP/owners/TOPIC/PARTITION
		return part[3] != "ids" && part[3] != "owners"
	}
	return true
}
