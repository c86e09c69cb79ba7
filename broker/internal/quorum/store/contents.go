package store

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/hashicorp/raft"

	"gregor/broker/internal/quorum/rpc"
	"gregor/broker/internal/quorum/state"
)

// Contents is what a quorum directory holds.
type Contents struct {
	Identity Identity
	// Servers is the latest configuration, sorted by node id. It is empty if a joiner has received nothing yet.
	Servers []rpc.Server
	// LastTerm and LastIndex are those of the last entry. Of two members, the one with the greater LastTerm, and then
	// the greater LastIndex, has the newer log.
	LastTerm, LastIndex uint64
	// ChangeTerm and ChangeIndex are the same without the entries at the end that are raft's own, such as barriers.
	ChangeTerm, ChangeIndex uint64
	// Summary has only what is durable of the commit index.
	Summary Summary
	// Machine has the snapshot and the whole log applied, including entries that the quorum may not have committed.
	Machine *state.Machine
	// MovedTo is what Freeze was given, or "".
	MovedTo string

	snapshot *raft.SnapshotMeta // nil if there is none
}

// ReadOffline reads and checks the quorum directory of a node that is not running. It changes nothing.
func ReadOffline(dir string) (*Contents, error) {
	path, err := locate(dir)
	if err != nil {
		return nil, err
	}
	c, err := read(path)
	return c, explain(path, err)
}

func read(path string) (*Contents, error) {
	id, err := readIdentity(path)
	if errors.Is(err, state.ErrNewerFormat) && len(identities(path)) > 0 {
		return nil, fmt.Errorf("%s and %s have different formats", identityFile, databaseFile)
	}
	if err != nil {
		return nil, err
	}
	db, err := openDatabase(path, readOnly)
	if err != nil {
		return nil, err
	}
	defer db.close()
	if stored, err := db.Get([]byte(identityKey)); err != nil {
		return nil, fmt.Errorf("read the identity in %s: %w", databaseFile, err)
	} else if other, _ := decodeIdentity(stored); other != id {
		return nil, fmt.Errorf("%s and %s belong to different members", identityFile, databaseFile)
	}
	c := &Contents{Identity: id, Machine: state.New()}
	if c.MovedTo, err = readFrozen(path); err != nil {
		return nil, err
	}
	if err := c.restoreSnapshot(db); err != nil {
		return nil, err
	}
	if err := c.applyLog(db); err != nil {
		return nil, err
	}
	if c.Summary.Term, err = db.GetUint64([]byte(termKey)); err != nil {
		return nil, err
	}
	return c, nil
}

func (c *Contents) restoreSnapshot(db *database) error {
	recorded, err := db.GetUint64([]byte(snapshotKey))
	if err != nil {
		return err
	}
	if c.snapshot, err = newestSnapshot(db.path); err != nil {
		return err
	}
	if c.snapshot != nil {
		c.LastTerm, c.LastIndex = c.snapshot.Term, c.snapshot.Index
		c.ChangeTerm, c.ChangeIndex = c.LastTerm, c.LastIndex
	}
	if c.LastIndex < recorded {
		return missing(fmt.Sprint("the snapshot at index ", recorded))
	}
	if c.snapshot == nil {
		return nil
	}
	name := filepath.Join(snapshotsDir, c.snapshot.ID, snapshotStateFile)
	f, err := os.Open(filepath.Join(db.path, name))
	if errors.Is(err, fs.ErrNotExist) {
		return missing(name)
	} else if err != nil {
		return err
	}
	defer f.Close()
	if err := checkSnapshot(filepath.Dir(f.Name()), c.snapshot, f); err != nil {
		return err
	}
	if err := c.Machine.Restore(f); err != nil {
		return err
	}
	c.Machine.Advance(c.LastIndex)
	return c.setServers(c.snapshot.Configuration)
}

// applyLog checks every entry, and applies those after the snapshot.
func (c *Contents) applyLog(db *database) error {
	stored, err := db.readCompacted()
	if err != nil {
		return err
	}
	defer c.Summary.setSnapshot(rpc.Position{Term: c.LastTerm, Index: c.LastIndex})
	if stored.Through == c.LastIndex {
		c.Summary.Leaderships = stored.Leaderships
	}
	if stale, err := db.isStale(c.LastIndex, c.LastTerm); err != nil || stale {
		return err
	}
	first, errFirst := db.FirstIndex()
	last, errLast := db.LastIndex()
	if err := errors.Join(errFirst, errLast); err != nil || last == 0 {
		return err
	}
	if first <= stored.Through+1 { // the log continues it
		c.Summary.Leaderships = stored.Leaderships
	}
	for index := min(first, c.LastIndex+1); index <= last; index++ {
		var l raft.Log
		if err := db.readLog(index, &l); err == raft.ErrLogNotFound {
			return missing(fmt.Sprint("entry ", index, " of the log"))
		} else if err != nil {
			return err
		}
		if index > stored.Through {
			c.Summary.add(&l)
		}
		if index <= c.LastIndex {
			continue
		}
		c.LastTerm, c.LastIndex = l.Term, index
		var err error
		switch l.Type {
		case raft.LogCommand:
			c.ChangeTerm, c.ChangeIndex = l.Term, index
			c.Machine.Apply(index, l.Data)
			err = c.Machine.Err()
		case raft.LogConfiguration:
			err = guard(func() error { return c.setServers(raft.DecodeConfiguration(l.Data)) })
		}
		if err != nil {
			return err
		}
	}
	c.Machine.Advance(c.LastIndex)
	return nil
}

func (c *Contents) setServers(configuration raft.Configuration) error {
	c.Servers = nil
	for _, s := range configuration.Servers {
		member, err := rpc.ParseMember(string(s.ID))
		if err != nil {
			return err
		}
		voter := s.Suffrage == raft.Voter
		c.Servers = append(c.Servers, rpc.Server{Member: member, Address: string(s.Address), Voter: voter})
	}
	if len(c.Servers) == 0 {
		return missing("the list of members")
	}
	slices.SortStableFunc(c.Servers, func(a, b rpc.Server) int { return cmp.Compare(a.Node, b.Node) })
	return nil
}
