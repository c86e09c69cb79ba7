package store

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"gregor/broker/internal/quorum/rpc"
)

// Store is an open quorum directory.
//
// While the disk is full, changes fail and can be repeated. Any other failure is final, and closes Failed.
type Store struct {
	Identity Identity
	// Servers and LastIndex are those of [Contents], at the time of Open.
	Servers   []rpc.Server
	LastIndex uint64

	// These are for raft.NewRaft. Only raft may read entries from Log. It is not a raft.MonotonicLogStore on purpose:
	// Snapshots discards the entries that an installed snapshot makes stale.
	Log       raft.LogStore
	Stable    raft.StableStore
	Snapshots raft.SnapshotStore

	db *database
}

// Open checks and opens the quorum directory in dir.
func Open(dir string) (*Store, error) {
	path, err := locate(dir)
	if err != nil {
		return nil, err
	}
	if path, err = promote(dir, path); err != nil {
		return nil, err
	}
	if err := checkNotFrozen(path); err != nil {
		return nil, err
	}
	// Nothing is written to a directory until it is known to be whole.
	contents, err := read(path)
	if err != nil {
		return nil, explain(path, err)
	}
	if err := markIfOverwritten(path); err != nil {
		return nil, explain(path, err)
	}
	db, err := openDatabase(path, readWrite)
	if err != nil {
		return nil, explain(path, err)
	}
	db.summary.Store(&contents.Summary)
	snapshots, err := openSnapshots(path, db)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open %s: %w", path, err), db.close())
	}
	if err := resume(snapshots, contents.snapshot); err != nil {
		return nil, errors.Join(err, db.close())
	}
	return &Store{
		Identity: contents.Identity, Servers: contents.Servers, LastIndex: contents.LastIndex,
		Log: db, Stable: db, Snapshots: snapshots, db: db,
	}, nil
}

// resume checks that raft accepts the newest snapshot too, and adopts it in case a crash prevented that.
func resume(snapshots *snapshotStore, newest *raft.SnapshotMeta) error {
	if newest == nil {
		return nil
	}
	_, file, err := snapshots.Open(newest.ID)
	if err != nil {
		return explain(snapshots.db.path, fmt.Errorf("snapshot %s: %w", newest.ID, err))
	}
	_ = file.Close() // it was only read
	return snapshots.db.adoptSnapshot(newest.Index, newest.Term)
}

// BeforeWrite lets a test play the disk, which bbolt uses without a vfs.FS. The function is called before each change
// of raft.db. It may block, and its error counts as that of the write.
func (s *Store) BeforeWrite(disk func() error) {
	s.db.write.Lock()
	defer s.db.write.Unlock()
	s.db.beforeWrite = disk
}

// Failed returns a channel that is closed when the store can no longer be trusted. The node must then stop.
func (s *Store) Failed() <-chan struct{} { return s.db.failed }

// Err returns why Failed is closed, or nil.
func (s *Store) Err() error { return s.db.err() }

// Close releases the directory. Raft must have shut down. It always can, because no write waits for disk space.
func (s *Store) Close() error { return s.db.close() }
