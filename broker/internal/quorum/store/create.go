package store

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"

	"gregor/broker/internal/quorum/state"
)

// reserved is how many bytes of raft.db have blocks on the disk from the start. Topics can then be deleted, and a node
// started, when the disk is full.
const reserved = 1 << 20

// CreateJoiner creates the quorum directory of a node that a leader is going to add.
func CreateJoiner(dir string, id Identity) error { return createFirst(dir, id, "", nil) }

// CreateFounder creates the quorum directory of the only voter of a new quorum, whose state is that of machine.
func CreateFounder(dir string, id Identity, address string, machine *state.Machine) error {
	return createFirst(dir, id, address, machine)
}

func createFirst(dir string, id Identity, address string, machine *state.Machine) error {
	if path, err := locate(dir); err == nil {
		return fmt.Errorf("create %s: %w", path, os.ErrExist)
	} else if !errors.Is(err, ErrNotFound) {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("create the quorum directory: %w", err)
	}
	if err := syncDir(filepath.Dir(filepath.Clean(dir))); err != nil && !errors.Is(err, os.ErrPermission) {
		return fmt.Errorf("create the quorum directory: %w", err)
	}
	return create(filepath.Join(dir, DirName), id, address, machine)
}

// Recover is like CreateFounder for a node that has a quorum directory. It sets that one aside and returns its new
// path. After a crash the node has either the old directory or the new one.
func Recover(dir string, id Identity, address string, machine *state.Machine) (string, error) {
	path, err := claim(dir)
	if err != nil {
		return "", err
	}
	if err := checkNotFrozen(path); err != nil {
		return "", err
	}
	next := filepath.Join(dir, nextName)
	if err := create(next, id, address, machine); err != nil {
		return "", err
	}
	aside, err := moveAside(dir)
	if err != nil {
		return "", err
	}
	return aside, rename(next, path)
}

// create builds a quorum directory under the scratch name and renames it to path. machine is nil for a joiner.
func create(path string, id Identity, address string, machine *state.Machine) error {
	scratch := filepath.Join(filepath.Dir(path), scratchName)
	err := os.RemoveAll(scratch)
	if err == nil {
		err = fill(scratch, id, address, machine)
	}
	if err == nil {
		err = rename(scratch, path)
	}
	if err != nil {
		_ = os.RemoveAll(scratch) // the next attempt removes it otherwise
		return fmt.Errorf("create %s: %w", path, err)
	}
	return nil
}

func fill(path string, id Identity, address string, machine *state.Machine) (err error) {
	if _, err := decodeIdentity(id.encode()); err != nil {
		return fmt.Errorf("identity %+v: %w", id, err)
	}
	// Only the owner may enter, because the metadata has SCRAM keys and raft's snapshot files are readable by all.
	if err := os.Mkdir(path, 0o700); err != nil {
		return err
	}
	if err := writeFile(filepath.Join(path, identityFile), id.encode()); err != nil {
		return err
	}
	db, err := openDatabase(path, createNew)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.close()) }()
	if err := reserve(filepath.Join(path, databaseFile)); err != nil {
		return err
	}
	if err := db.Set([]byte(identityKey), id.encode()); err != nil {
		return err
	}
	snapshots, err := openSnapshots(path, db)
	if err != nil {
		return err
	}
	if machine != nil {
		if err := seed(snapshots, id, address, machine); err != nil {
			return err
		}
	}
	if err := markOriginal(path); err != nil {
		return err
	}
	return syncDir(path)
}

// reserve extends a file with zeros. bbolt ignores them until it needs the pages.
func reserve(name string) error {
	f, err := os.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	info, err := f.Stat()
	if err == nil {
		_, err = f.WriteAt(make([]byte, max(0, reserved-info.Size())), info.Size())
	}
	return errors.Join(err, f.Sync(), f.Close())
}

// seed writes the first snapshot. The log begins after it, so every joiner is sent a snapshot.
func seed(snapshots *snapshotStore, id Identity, address string, machine *state.Machine) error {
	const term = 1
	machine.Advance(1)
	index := machine.Applied()
	snapshot, err := machine.Snapshot()
	if err != nil {
		return err
	}
	if err := snapshots.db.SetUint64([]byte(termKey), term); err != nil {
		return err
	}
	self := raft.Server{Suffrage: raft.Voter, ID: raft.ServerID(id.Self.String()), Address: raft.ServerAddress(address)}
	_, transport := raft.NewInmemTransport(self.Address) // only encodes the address
	voters := raft.Configuration{Servers: []raft.Server{self}}
	sink, err := snapshots.Create(raft.SnapshotVersionMax, index, term, voters, index, transport)
	if err != nil {
		return err
	}
	if _, err := snapshot.WriteTo(sink); err != nil {
		_ = sink.Cancel()
		return err
	}
	return sink.Close()
}
