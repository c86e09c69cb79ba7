package store

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"gregor/internal/files/spare"
	"gregor/internal/meta"
	"gregor/internal/meta/boltfile"
)

// Keys of the stable store.
const (
	termKey      = "CurrentTerm"     // raft's
	voteTermKey  = "LastVoteTerm"    // raft's
	candidateKey = "LastVoteCand"    // raft's
	identityKey  = "gregor.identity" // ties the file to its directory
	snapshotKey  = "gregor.snapshot" // the index of the newest snapshot, so that its loss is noticed
	historyKey   = "gregor.history"  // the leaderships up to a snapshot
)

// database is raft.db. It implements raft.StableStore here, and raft.LogStore in log.go.
type database struct {
	path string // of the quorum directory
	bolt *boltStore

	write       sync.Mutex
	beforeWrite func() error // see Store.BeforeWrite; guarded by write
	pendingTerm uint64       // a term that raft has been told is stored, and is not yet; guarded by write
	truncated   bool         // the last change removed the end of the log; guarded by write

	summary  atomic.Pointer[Summary]   // replaced while write is held
	expected atomic.Pointer[compacted] // of the snapshot that is being installed

	failOnce sync.Once
	failed   chan struct{}
	failure  error // set before failed is closed
}

type openMode int

const (
	readOnly openMode = iota
	readWrite
	createNew
)

func openDatabase(path string, mode openMode) (*database, error) {
	file := filepath.Join(path, databaseFile)
	if mode != createNew {
		// bbolt would make a new database of either.
		if info, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) || err == nil && info.Size() == 0 {
			return nil, missing(databaseFile)
		}
	}
	if mode == readOnly { // which precedes every opening for writes
		if _, err := boltfile.Check(file, checkValue); err != nil {
			return nil, fmt.Errorf("%s: %w", databaseFile, err)
		}
	}
	db := &database{path: path, failed: make(chan struct{})}
	db.summary.Store(new(Summary))
	err := guard(func() (err error) {
		db.bolt, err = openBolt(file, mode == readOnly)
		return err
	})
	return db, err
}

func (db *database) close() error {
	db.write.Lock()
	defer db.write.Unlock()
	return guard(db.bolt.Close)
}

// fail makes every later change fail. It returns the first such error.
func (db *database) fail(err error) error {
	db.failOnce.Do(func() {
		db.failure = err
		close(db.failed)
	})
	return db.failure
}

func (db *database) err() error {
	select {
	case <-db.failed:
		return db.failure
	default:
		return nil
	}
}

// change stores the pending term, and then runs f. Any error but a full disk is final. The caller holds db.write.
func (db *database) change(f func() error) error {
	// The entry may be the one that deletes a topic or lowers its retention.
	return spare.Use(filepath.Dir(db.path), func() error { return db.tryChange(f) })
}

func (db *database) tryChange(f func() error) error {
	if err := db.err(); err != nil {
		return err
	}
	err := guard(func() error {
		if db.beforeWrite != nil {
			if err := db.beforeWrite(); err != nil {
				return err
			}
		}
		if db.pendingTerm != 0 {
			if err := db.putNumber(termKey, db.pendingTerm); err != nil {
				return err
			}
			db.pendingTerm = 0
		}
		return f()
	})
	switch {
	case err == nil:
		recordRevision(db.path)
		return nil
	case isDiskFull(err):
		return fmt.Errorf("write the quorum's log: %w; free some disk space", err)
	}
	return db.fail(fmt.Errorf("%w: %s: %w; check the disk and restart the node", meta.ErrFailed, db.path, err))
}

// Set implements raft.StableStore.
func (db *database) Set(key, value []byte) error {
	if string(key) == candidateKey {
		value = withTrailer(value)
	}
	db.write.Lock()
	defer db.write.Unlock()
	return db.change(func() error { return db.bolt.Set(key, value) })
}

// SetUint64 implements raft.StableStore.
//
// Raft panics if it cannot store its term, so that never fails: a term that cannot be written stays pending, and no
// other change succeeds before it does. The node therefore casts no vote and accepts no entry in such a term, and if it
// crashes, it is as if it had never heard of it.
func (db *database) SetUint64(key []byte, value uint64) error {
	db.write.Lock()
	defer db.write.Unlock()
	if string(key) != termKey {
		return db.change(func() error { return db.putNumber(string(key), value) })
	}
	if stored, err := db.GetUint64(key); err != nil || stored != value {
		db.pendingTerm = max(db.pendingTerm, value)
		_ = db.change(func() error { return nil })
	}
	return nil
}

// Get implements raft.StableStore.
func (db *database) Get(key []byte) (value []byte, err error) {
	err = guard(func() error {
		value, err = db.bolt.Get(key)
		return err
	})
	if string(key) == candidateKey {
		value, _ = cutTrailer(value) // Open has checked it
	}
	return value, err
}

// GetUint64 implements raft.StableStore. It returns 0 for a key that has never been set.
func (db *database) GetUint64(key []byte) (uint64, error) {
	n, err := readNumber(func() (uint64, error) { return db.bolt.GetUint64(key) })
	if errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return 0, nil
	}
	return n, err
}

func readNumber(read func() (uint64, error)) (n uint64, err error) {
	err = guard(func() error {
		n, err = read()
		return err
	})
	return n, err
}
