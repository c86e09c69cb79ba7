package store

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"gregor/broker/internal/quorum/rpc"
	"gregor/broker/internal/quorum/state"
	"gregor/log/vfs"
)

// format is the version of the directory's layout. It is in both copies of the identity.
const format = 1

// maxSmallFile limits the files that are read whole.
const maxSmallFile = 1 << 20

// Identity says whose directory it is. It never changes.
type Identity struct {
	Quorum rpc.Quorum
	Self   rpc.Member
}

// NewDirectoryID returns a random id for [rpc.Member]. Like Kafka's, it never begins with a hyphen.
func NewDirectoryID() string {
	for {
		var b [16]byte
		_, _ = rand.Read(b[:]) // never fails
		if id := base64.RawURLEncoding.EncodeToString(b[:]); id[0] != '-' {
			return id
		}
	}
}

// storedIdentity is the content of identity.json.
type storedIdentity struct {
	Format     int    `json:"format"`
	Cluster    string `json:"cluster_id"`
	Generation int64  `json:"generation"`
	Founder    string `json:"founder"`
	Node       int32  `json:"node_id"`
	Directory  string `json:"directory_id"`
}

func (id Identity) encode() []byte {
	q := id.Quorum
	b, _ := json.Marshal(storedIdentity{format, q.Cluster, q.Generation, q.Founder, id.Self.Node, id.Self.Directory})
	return append(b, '\n')
}

func decodeIdentity(b []byte) (Identity, error) {
	var s storedIdentity
	if err := json.Unmarshal(b, &s); err != nil {
		return Identity{}, err
	}
	if s.Format > format {
		return Identity{}, fmt.Errorf("%w: it has format %d, and this release reads format %d; upgrade gregor on this node",
			state.ErrNewerFormat, s.Format, format)
	}
	id := Identity{
		Quorum: rpc.Quorum{Cluster: s.Cluster, Generation: s.Generation, Founder: s.Founder},
		Self:   rpc.Member{Node: s.Node, Directory: s.Directory},
	}
	if s.Format != format || id.Quorum.Cluster == "" || id.Self.Node < 0 || id.Self.Directory == "" {
		return Identity{}, errors.New("it lacks the format, the cluster id, the node id or the directory id")
	}
	return id, nil
}

// ReadIdentity returns the identity of the quorum directory in dir, or ErrNotFound. It works while the node runs.
func ReadIdentity(dir string) (Identity, error) {
	path, err := locate(dir)
	if err != nil {
		return Identity{}, err
	}
	id, err := readIdentity(path)
	return id, explain(path, err)
}

func readIdentity(path string) (Identity, error) {
	b, err := vfs.ReadFile(vfs.OS(), filepath.Join(path, identityFile), maxSmallFile)
	if errors.Is(err, fs.ErrNotExist) {
		return Identity{}, missing(identityFile)
	}
	if err != nil {
		return Identity{}, err
	}
	id, err := decodeIdentity(b)
	if err != nil {
		return Identity{}, fmt.Errorf("%s: %w", identityFile, err)
	}
	return id, nil
}

// SalvageIdentity is ReadIdentity for a directory that may be damaged. It reports false unless those copies of the
// identity that can be read agree. The node must not be running.
func SalvageIdentity(dir string) (Identity, bool) {
	path, err := locate(dir)
	if err != nil {
		return Identity{}, false
	}
	if found := identities(path); len(found) == 1 {
		return found[0], true
	}
	return Identity{}, false
}

// identities returns the distinct identities that can be read from identity.json and raft.db.
func identities(path string) (found []Identity) {
	if id, err := readIdentity(path); err == nil {
		found = append(found, id)
	}
	db, err := openDatabase(path, readOnly)
	if err != nil {
		return found
	}
	defer db.close()
	stored, _ := db.Get([]byte(identityKey)) // decoding fails then
	if id, err := decodeIdentity(stored); err == nil {
		found = append(found, id)
	}
	return slices.Compact(found)
}
