package store

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"gregor/log/vfs"
)

// Names that raft's FileSnapshotStore uses.
const (
	snapshotMetaFile  = "meta.json"
	snapshotStateFile = "state.bin"
	unfinishedSuffix  = ".tmp"
)

// snapshotStore adds to raft's store what it leaves out: it syncs a snapshot's directory, removes unfinished snapshots,
// and keeps the log consistent with the newest.
type snapshotStore struct {
	*raft.FileSnapshotStore
	path string
	db   *database
}

func openSnapshots(path string, db *database) (*snapshotStore, error) {
	// An older snapshot would be of no use, because the entries that follow it have been compacted away.
	files, err := raft.NewFileSnapshotStoreWithLogger(path, 1, hclog.NewNullLogger())
	if err != nil {
		return nil, err
	}
	s := &snapshotStore{FileSnapshotStore: files, path: filepath.Join(path, snapshotsDir), db: db}
	entries, err := os.ReadDir(s.path)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), unfinishedSuffix) {
			if err := os.RemoveAll(filepath.Join(s.path, e.Name())); err != nil {
				return nil, err
			}
		}
	}
	return s, syncDir(s.path)
}

// Create implements raft.SnapshotStore.
func (s *snapshotStore) Create(version raft.SnapshotVersion, index, term uint64, servers raft.Configuration,
	serversIndex uint64, transport raft.Transport,
) (raft.SnapshotSink, error) {
	if err := s.db.err(); err != nil {
		return nil, err
	}
	file, err := s.FileSnapshotStore.Create(version, index, term, servers, serversIndex, transport)
	if err != nil {
		return nil, err
	}
	sink := &snapshotSink{SnapshotSink: file, store: s, index: index, term: term}
	err = writeFile(filepath.Join(sink.unfinished(), snapshotChecksumFile), membersChecksum(servers, serversIndex))
	if err == nil {
		err = syncDir(sink.unfinished())
	}
	if err != nil {
		_ = sink.Cancel()
		return nil, err
	}
	return sink, nil
}

type snapshotSink struct {
	raft.SnapshotSink
	store       *snapshotStore
	index, term uint64
	done        bool // raft closes a sink that the state machine may have closed already
	err         error
}

func (s *snapshotSink) unfinished() string {
	return filepath.Join(s.store.path, s.ID()+unfinishedSuffix)
}

func (s *snapshotSink) Close() error {
	if s.done {
		return s.err
	}
	s.done = true
	if s.err = s.SnapshotSink.Close(); s.err != nil {
		_ = os.RemoveAll(s.unfinished()) // or else the next Open does
		return s.err
	}
	s.err = s.store.db.adoptSnapshot(s.index, s.term)
	return s.err
}

func (s *snapshotSink) Cancel() error {
	if s.done {
		return nil
	}
	s.done, s.err = true, errors.New("the snapshot was canceled")
	return errors.Join(s.SnapshotSink.Cancel(), os.RemoveAll(s.unfinished()))
}

// newestSnapshot returns the snapshot that raft would restore, or nil. Unlike raft's store, it writes nothing.
func newestSnapshot(path string) (*raft.SnapshotMeta, error) {
	entries, err := os.ReadDir(filepath.Join(path, snapshotsDir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var newest *raft.SnapshotMeta
	for _, e := range entries {
		if !e.IsDir() || strings.HasSuffix(e.Name(), unfinishedSuffix) {
			continue
		}
		b, err := vfs.ReadFile(vfs.OS(), filepath.Join(path, snapshotsDir, e.Name(), snapshotMetaFile), maxSmallFile)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		m := new(raft.SnapshotMeta)
		if json.Unmarshal(b, m) != nil {
			continue // an old one that was half deleted; if it is the newest, the caller misses it
		}
		if m.Version != raft.SnapshotVersionMax || m.ID != e.Name() ||
			!strings.HasPrefix(m.ID, fmt.Sprintf("%d-%d-", m.Term, m.Index)) {
			return nil, fmt.Errorf("%s of snapshot %s does not describe it", snapshotMetaFile, e.Name())
		}
		if newest == nil ||
			cmp.Or(cmp.Compare(m.Term, newest.Term), cmp.Compare(m.Index, newest.Index), cmp.Compare(m.ID, newest.ID)) > 0 {
			newest = m
		}
	}
	return newest, nil
}
