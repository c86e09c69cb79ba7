package bootstrap

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"sync/atomic"

	"gregor/broker/internal/core/decision"
	"gregor/broker/internal/core/relay"
	"gregor/broker/internal/storage/metadatadir"
)

// note is a file that reports a loss until the operator has accepted it.
type note struct {
	path     string // empty if the start has neither found nor written it
	accepted atomic.Bool
}

func (n *note) exists() bool { return n.path != "" && !n.accepted.Load() }

// findNote returns the path of a file that any of the directories may hold, or "" if none does.
func (s *Store) findNote(name string) (found string) {
	for _, dir := range metadatadir.SearchPath(s.config.Initial) {
		path := filepath.Join(dir, name)
		if _, err := s.config.FS.Stat(path); err == nil {
			found = path
		}
	}
	return found
}

// acceptNote returns the choice that removes a note.
func (s *Store) acceptNote(n *note, effect string) decision.Choice {
	return decision.Choice{Name: "accept", Effect: effect, Do: func(context.Context, relay.Caller) error {
		if err := s.config.FS.Remove(n.path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if err := s.config.FS.SyncDir(filepath.Dir(n.path)); err != nil {
			return err
		}
		n.accepted.Store(true)
		return nil
	}}
}
