package store

import (
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"gregor/broker/internal/quorum/rpc"
)

// maxLeaderships is how many leaderships outlive their entries.
const maxLeaderships = 1000

// Summary describes the log without its entries. Its slice is shared, and must not be changed.
type Summary struct {
	rpc.History
	Snapshot rpc.Position
	// Discarded is the end of a stale log that a snapshot has replaced, until the next entry is stored. Raft believes
	// until then that it still has the entries after the snapshot.
	Discarded uint64
}

// Annotate returns a leader's new entries with data in those of raft's own, which raft ignores. The no-op that begins
// a term gets the id of the leadership, and a barrier gets the commit index. Both thus become durable on every node
// without a write of their own.
func Annotate(entries []*raft.Log, committed uint64) []*raft.Log {
	entries = slices.Clone(entries)
	for i, e := range entries {
		switch e.Type {
		case raft.LogNoop:
			entries[i] = &raft.Log{Index: e.Index, Term: e.Term, Type: e.Type, Data: []byte(rand.Text()[:13])}
		case raft.LogBarrier:
			entries[i] = &raft.Log{Index: e.Index, Term: e.Term, Type: e.Type, Data: binary.AppendUvarint(nil, committed)}
		}
	}
	return entries
}

// add records the next entry of the log.
func (s *Summary) add(e *raft.Log) {
	s.Last = rpc.Position{Term: e.Term, Index: e.Index}
	switch e.Type {
	case raft.LogNoop:
		s.Leaderships = append(slices.Clip(s.Leaderships), rpc.Leadership{Term: e.Term, Start: e.Index, ID: string(e.Data)})
	case raft.LogBarrier:
		if committed, _ := binary.Uvarint(e.Data); committed < e.Index {
			s.Committed = max(s.Committed, committed)
		}
	}
}

// truncate records that the log ends at an index.
func (s *Summary) truncate(last uint64) {
	l, _ := s.At(last)
	s.Last, s.Leaderships = rpc.Position{Term: l.Term, Index: last}, through(s.Leaderships, last)
	s.Committed = min(s.Committed, last)
}

// setSnapshot records a snapshot that belongs to the leaderships.
func (s *Summary) setSnapshot(p rpc.Position) {
	if _, known := s.At(p.Index); !known && p.Index > 0 {
		s.Leaderships = append([]rpc.Leadership{{Term: p.Term, Start: p.Index}}, s.Leaderships...)
	}
	s.Leaderships = s.Leaderships[max(0, len(through(s.Leaderships, p.Index))-maxLeaderships):]
	if s.Last.Index <= p.Index {
		s.Last = p
	}
	s.Snapshot, s.Committed = p, max(s.Committed, p.Index)
}

// through returns the leaderships that have started by an index.
func through(all []rpc.Leadership, index uint64) []rpc.Leadership {
	if i := slices.IndexFunc(all, func(l rpc.Leadership) bool { return l.Start > index }); i >= 0 {
		return all[:i]
	}
	return all
}

// compacted is the history up to a snapshot, as it is stored under historyKey. It may be that of an earlier snapshot
// after a crash, and is missing if an earlier release took the snapshot.
type compacted struct {
	Through     uint64
	Leaderships []rpc.Leadership
	Checksum    uint32 `json:",omitempty"` // of the JSON without it; 0 before format 8
}

func (c compacted) checksum() uint32 {
	c.Checksum = 0
	b, _ := json.Marshal(c)
	return crc32.ChecksumIEEE(b)
}

func (db *database) readCompacted() (c compacted, err error) {
	b, err := db.Get([]byte(historyKey))
	if errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return c, nil
	}
	if err == nil {
		err = json.Unmarshal(b, &c)
	}
	if err == nil && c.Checksum != 0 && c.Checksum != c.checksum() {
		err = errors.New("it does not match its checksum")
	}
	if err != nil {
		return c, fmt.Errorf("read %s in %s: %w", historyKey, databaseFile, err)
	}
	return c, nil
}

// writeCompacted stores what the compaction after a snapshot is going to remove. The caller holds db.write.
func (db *database) writeCompacted(s Summary) error {
	if stored, err := db.readCompacted(); err != nil || stored.Through == s.Snapshot.Index {
		return err
	}
	c := compacted{Through: s.Snapshot.Index, Leaderships: through(s.Leaderships, s.Snapshot.Index)}
	c.Checksum = c.checksum()
	b, _ := json.Marshal(c)
	if err := db.bolt.Set([]byte(historyKey), b); err != nil && !isDiskFull(err) { // a start must work on a full disk
		return err
	}
	return nil
}

// update changes the summary. The caller holds db.write.
func (db *database) update(change func(*Summary)) {
	s := *db.summary.Load()
	change(&s)
	db.summary.Store(&s)
}

// Summary returns the state of the log after its last change. It does not wait for one in progress.
func (s *Store) Summary() Summary { return *s.db.summary.Load() }

// ExpectSnapshot gives the store the leaderships of a snapshot that raft is about to install.
func (s *Store) ExpectSnapshot(index uint64, leaderships []rpc.Leadership) {
	s.db.expected.Store(&compacted{Through: index, Leaderships: through(leaderships, index)})
}
