package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"runtime"

	"github.com/hashicorp/raft"
	bolterrors "go.etcd.io/bbolt/errors"

	"gregor/broker/internal/quorum/rpc"
	"gregor/internal/meta"
)

// checksum covers what raft and the state machine use of an entry, since bbolt has no checksums for data. It is stored
// in Log.Extensions, which gregor does not use otherwise.
func checksum(l *raft.Log) []byte {
	table := crc32.MakeTable(crc32.Castagnoli)
	header := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64([]byte{byte(l.Type)}, l.Index), l.Term)
	return binary.BigEndian.AppendUint32(nil, crc32.Update(crc32.Checksum(header, table), table, l.Data))
}

// FirstIndex implements raft.LogStore.
func (db *database) FirstIndex() (uint64, error) { return readNumber(db.bolt.FirstIndex) }

// LastIndex implements raft.LogStore.
func (db *database) LastIndex() (uint64, error) { return readNumber(db.bolt.LastIndex) }

// GetLog implements raft.LogStore.
//
// If the file was damaged after Open, no return value is safe: raft panics on an error, and would replicate a made-up
// entry. So the store fails and the calling goroutine ends, which raft's Shutdown allows for.
func (db *database) GetLog(index uint64, l *raft.Log) error {
	if s := db.summary.Load(); s.Snapshot.Index < index && index <= s.Discarded {
		// Raft forgets these entries only when one conflicts with the leader's, as an entry of term 0 always does.
		*l = raft.Log{Index: index, Type: raft.LogBarrier}
		return nil
	}
	err := db.readLog(index, l)
	if err != nil && err != raft.ErrLogNotFound && !errors.Is(err, bolterrors.ErrDatabaseNotOpen) {
		_ = db.fail(explain(db.path, err))
		runtime.Goexit()
	}
	return err
}

func (db *database) readLog(index uint64, l *raft.Log) error {
	*l = raft.Log{}
	if err := guard(func() error { return db.bolt.GetLog(index, l) }); err != nil {
		return err
	}
	if l.Index != index || !bytes.Equal(l.Extensions, checksum(l)) {
		return fmt.Errorf("%w: entry %d of %s does not match its checksum", meta.ErrDamaged, index, databaseFile)
	}
	l.Extensions = nil
	return nil
}

// StoreLog implements raft.LogStore.
func (db *database) StoreLog(l *raft.Log) error { return db.StoreLogs([]*raft.Log{l}) }

// StoreLogs implements raft.LogStore.
func (db *database) StoreLogs(logs []*raft.Log) error {
	stored := make([]*raft.Log, len(logs))
	for i, l := range logs {
		stored[i] = &raft.Log{Index: l.Index, Term: l.Term, Type: l.Type, Data: l.Data, Extensions: checksum(l)}
	}
	db.write.Lock()
	defer db.write.Unlock()
	err := db.change(func() error { return db.bolt.StoreLogs(stored) })
	if err != nil && db.truncated {
		// Raft goes on believing in the entries that it removed to make room for these. Only a restart corrects that.
		return db.fail(fmt.Errorf("%w: %w, and restart the node", meta.ErrFailed, err))
	}
	db.truncated = false
	if err == nil {
		db.update(func(s *Summary) {
			s.Discarded = 0
			for _, l := range logs {
				s.add(l)
			}
		})
	}
	return err
}

// DeleteRange implements raft.LogStore.
func (db *database) DeleteRange(from, to uint64) error {
	db.write.Lock()
	defer db.write.Unlock()
	return db.change(func() error {
		snapshot, err := db.GetUint64([]byte(snapshotKey))
		if err != nil {
			return err
		}
		if err := db.bolt.DeleteRange(from, to); err != nil {
			return err
		}
		if to > snapshot { // a compaction never passes the snapshot
			db.truncated = true
			db.update(func(s *Summary) { s.truncate(max(from, snapshot+1) - 1) })
		}
		return nil
	})
}

// isStale reports whether the log is not the history of a snapshot: it ends before it, or has another entry at its
// index. That happens when a follower is sent a snapshot.
func (db *database) isStale(index, term uint64) (bool, error) {
	last, err := db.LastIndex()
	if err != nil || last == 0 {
		return false, err
	}
	var l raft.Log
	if last < index {
		return true, db.readLog(last, &l) // the entry's checksum confirms its index
	}
	if err := db.readLog(index, &l); err == raft.ErrLogNotFound {
		return false, nil
	} else if err != nil {
		return false, err
	}
	return l.Term != term, nil
}

// adoptSnapshot records a durable snapshot and discards a stale log. Raft would keep some stale entries, and send
// them to followers later. For a raft.MonotonicLogStore it would instead delete valid entries after the snapshot too.
func (db *database) adoptSnapshot(index, term uint64) error {
	db.write.Lock()
	defer db.write.Unlock()
	return db.change(func() error {
		if recorded, err := db.GetUint64([]byte(snapshotKey)); err != nil || index < recorded {
			return err
		} else if index > recorded {
			if err := db.putNumber(snapshotKey, index); err != nil {
				return err
			}
		}
		stale, err := db.isStale(index, term)
		if err != nil {
			return err
		}
		s := *db.summary.Load()
		if s.Snapshot.Index < index && (stale || s.Last.Index < index) {
			s.Discarded = max(s.Discarded, s.Last.Index)
			if s.Discarded < index {
				s.Discarded = 0
			}
			s.Last, s.Leaderships = rpc.Position{}, nil
			if e := db.expected.Load(); e != nil && e.Through == index {
				s.Leaderships = e.Leaderships
			}
		}
		s.setSnapshot(rpc.Position{Term: term, Index: index})
		if err = db.writeCompacted(s); err == nil && stale {
			err = db.bolt.DeleteRange(0, ^uint64(0))
		}
		if err == nil {
			db.summary.Store(&s)
		}
		return err
	})
}
