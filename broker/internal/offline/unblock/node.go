package unblock

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"gregor/broker/internal/core/decision"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/integrity/setaside"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/internal/config"
	"gregor/internal/protocol"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

// Node is a stopped node whose directories are locked.
type Node struct {
	conf    *config.Server
	fs      vfs.FS
	dirs    []string // log.dirs and metadata.log.dir
	release func()
}

// Open locks the node's directories until Close. It fails while a broker runs there.
func Open(conf *config.Server) (*Node, error) {
	n := &Node{conf: conf, fs: vfs.OS(), dirs: metadatadir.SearchPath(conf)}
	existing := metadatadir.Existing(n.fs, n.dirs)
	if len(existing) == 0 {
		return nil, fmt.Errorf("%s does not exist; name the node's log.dirs", strings.Join(n.dirs, ","))
	}
	var err error
	if n.release, err = metadatadir.Lock(n.fs, existing, logdir.Lock); err != nil {
		return nil, err
	}
	return n, nil
}

// Close releases the locks.
func (n *Node) Close() { n.release() }

// sources is the table of obstacles, by their kind.
func (n *Node) sources() map[string]decision.Source {
	return map[string]decision.Source{
		"unusable_metadata":   n.unusableMetadata,
		"damaged_quorum":      n.damagedQuorum,
		"copied_broker":       n.copiedBroker,
		"copied_quorum":       n.copiedQuorum,
		"restored_snapshot":   n.restoredSnapshot,
		"damaged_commit_log":  n.damagedCommitLogs,
		"old_log":             n.oldLogs,
		"older_revocations":   n.olderRevocations,
		"future_logins":       n.futureLogins,
		protocol.SetAsideKind: setaside.KeptOffline(n.fs, metadatadir.Existing(n.fs, n.dirs)),
	}
}

// List returns the items that f selects.
func (n *Node) List(ctx context.Context, f protocol.RepairFilter) (list protocol.Repairs) {
	sources := n.sources()
	if f.Kind == "" && f.ID == "" {
		delete(sources, "restored_snapshot") // any node may be one, so the user must ask
	}
	for _, kind := range slices.Sorted(maps.Keys(sources)) {
		if f.Kind != "" && f.Kind != kind {
			continue
		}
		items, err := sources[kind](ctx)
		if err != nil {
			list.Failures = append(list.Failures, err.Error())
		}
		for _, item := range items {
			if shown := item.Shown(kind, nil); f.Matches(&shown) {
				list.Items = append(list.Items, shown)
			}
		}
	}
	return list
}

// Decide carries out a choice for an item of List, if the item is still as it was listed.
func (n *Node) Decide(ctx context.Context, listed protocol.RepairItem, choice string) error {
	source := n.sources()[listed.Kind]
	if source == nil {
		return decision.ErrChanged
	}
	items, err := source(ctx)
	for _, item := range items {
		for _, c := range item.Choices {
			if c.Name == choice && c.Do != nil && item.Shown(listed.Kind, nil).ID == listed.ID {
				return c.Do(ctx, relay.Caller{})
			}
		}
	}
	return errors.Join(decision.ErrChanged, err)
}

func choice(name, effect string, do func() error) decision.Choice {
	return decision.Choice{Name: name, Effect: effect, Do: func(context.Context, relay.Caller) error { return do() }}
}

// inEachDir returns the paths that files of the given names have in the node's directories.
func (n *Node) inEachDir(names ...string) (paths []string) {
	for _, name := range names {
		for _, dir := range n.dirs {
			paths = append(paths, filepath.Join(dir, name))
		}
	}
	return paths
}

// setAside returns a function that sets those of the files aside that exist, in their order.
func (n *Node) setAside(paths []string) func() error {
	return func() error {
		for _, path := range paths {
			if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
				continue
			}
			if err := setaside.File(n.fs, path); err != nil {
				return err
			}
		}
		return nil
	}
}
