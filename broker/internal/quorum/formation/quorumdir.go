package formation

import (
	"context"
	"errors"
	"path/filepath"

	"gregor/broker/internal/quorum/node"
	"gregor/broker/internal/quorum/rpc"
	"gregor/broker/internal/quorum/store"
	"gregor/internal/meta"
)

// inspect reads what this node's directories say about it.
func (s *starter) inspect(ctx context.Context) error {
	h := hello{Process: newID(), Address: s.Address, List: s.Nodes, Listener: s.Listeners.Own()}
	ids := claims{node: s.NodeID, nodeSource: "node.id"}
	if err := s.inspectQuorum(&h, &ids); err != nil {
		return err
	}
	if err := s.inspectLogDirs(&h, &ids); err != nil {
		return err
	}
	err := s.withEmbedded(func(tree meta.Tree) error { return s.inspectEmbedded(ctx, tree, &h, &ids) })
	if errors.Is(err, meta.ErrDamaged) && (s.store != nil || s.damaged != nil) {
		s.Logger.Warn("the metadata from before this node joined its cluster is damaged; it is not needed",
			"file", s.metadataFile())
	} else if err != nil {
		return err
	}
	h.Node, h.Cluster = ids.node, ids.cluster
	switch {
	case s.damaged != nil:
		h.Metadata, h.Users = false, false
	case !h.inQuorum():
	case h.succeeds(h.Quorum):
		h.Quorum, h.Member, h.Servers, s.frozen = rpc.Quorum{}, rpc.Member{}, nil, nil
	case h.Metadata && h.Quorum.Founder == h.Member.Directory: // the founding was interrupted
		if err := s.markMoved(ctx); err != nil {
			return err
		}
		fallthrough
	default:
		h.Metadata, h.Users = false, false
	}
	s.greeter.hello = h
	return nil
}

func (s *starter) inspectQuorum(h *hello, ids *claims) (err error) {
	var damaged *store.DamageError
	switch s.store, err = store.Open(s.MetadataDir); {
	case errors.Is(err, store.ErrNotFound):
		return nil
	case errors.As(err, &damaged):
		return s.inspectDamaged(damaged, ids)
	case errors.Is(err, store.ErrFrozen):
		s.frozen = err
	case err != nil:
		return err
	default:
		h.Servers, h.History = s.store.Servers, s.store.Summary().History
	}
	id, err := store.ReadIdentity(s.MetadataDir)
	if err != nil {
		return err
	}
	h.Quorum, h.Member = id.Quorum, id.Self
	_, h.Copied = store.IsCopy(s.MetadataDir)
	return ids.add(filepath.Join(s.MetadataDir, store.DirName), id.Self.Node, id.Quorum.Cluster)
}

// inspectDamaged uses what is left of the identity only to keep the node out of the wrong quorum. The others are not
// told of it, because a wrong generation would make them leave theirs.
func (s *starter) inspectDamaged(cause *store.DamageError, ids *claims) error {
	s.Logger.Warn("this node's copy of the metadata is damaged; it joins as a new member and copies that of the others",
		"dir", cause.Path, "error", cause.Err)
	id, known := store.SalvageIdentity(s.MetadataDir)
	s.damaged = &damage{cause: cause, generation: id.Quorum.Generation}
	if !known {
		return nil
	}
	return ids.add(cause.Path, id.Self.Node, id.Quorum.Cluster)
}

// closeStore closes a quorum directory to which nothing has been written.
func (s *starter) closeStore() {
	if s.store != nil {
		_ = s.store.Close()
		s.store = nil
	}
}

// setAside makes room for a new quorum directory.
func (s *starter) setAside() error {
	s.closeStore()
	path, err := store.SetAside(s.MetadataDir)
	if errors.Is(err, store.ErrNotFound) {
		return nil
	}
	if err == nil {
		s.Logger.Warn("this node's copy of the metadata is out of date and has been set aside; once the cluster "+
			"works, delete it with gregor repair", "dir", path)
	}
	return err
}

func (s *starter) startNode() (n *node.Node, err error) {
	opened := s.store
	if s.store = nil; opened == nil {
		if opened, err = store.Open(s.MetadataDir); err != nil {
			return nil, err
		}
	}
	s.TestHook.Visit(&opened)
	return node.Start(node.Config{
		Store: opened, Network: s.greeter.detours, Mux: s.Mux, Address: s.Address,
		ElectionTimeout: s.ElectionTimeout, SessionTimeout: s.SessionTimeout, Logger: s.Logger,
		VoteFloor: s.floor, Disks: s.Disks,
	})
}
