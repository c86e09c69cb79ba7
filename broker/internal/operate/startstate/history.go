package startstate

import (
	"bytes"
	"context"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"gregor/broker/internal/core/metatree"
	"gregor/internal/admin/declared"
	"gregor/internal/meta"
)

const (
	// historyRoot has a record for each principal, named by the principal's hash.
	historyRoot = "/gregor/declared-access"
	// passwordIterations makes a guess cost as much as one against the user's SCRAM keys.
	passwordIterations = 4096
	maxPasswords       = 16
	hashBytes          = 16
)

var errHistory = errors.New("the history of declared access is not available")

// history remembers the access that the files of a cluster's nodes have given.
type history struct {
	tree meta.Tree
	node int32
}

// record has the hashes of what one principal was given.
type record struct {
	Salt      string   `json:"salt"`
	Passwords []string `json:"passwords,omitempty"` // the latest is last
	// Nodes have declared the latest password. If one of them declares an earlier one, its file has changed back. Any
	// other node merely has an old file.
	Nodes []int32  `json:"nodes,omitempty"`
	ACLs  []string `json:"acls,omitempty"` // sorted
}

// add notes that a node declares g, and reports whether that is a change of the declaration.
func (r *record) add(node int32, g declared.Grant) (changed bool, err error) {
	if g.ACL != "" {
		rule := hash(g.ACL)
		i, found := slices.BinarySearch(r.ACLs, rule)
		if !found {
			r.ACLs = slices.Insert(r.ACLs, i, rule)
		}
		return !found, nil
	}
	key, err := pbkdf2.Key(sha256.New, g.Password, []byte(r.Salt), passwordIterations, hashBytes)
	if err != nil {
		return false, err
	}
	return r.addPassword(node, hex.EncodeToString(key)), nil
}

func (r *record) addPassword(node int32, password string) (changed bool) {
	i, hadLatest := slices.Index(r.Passwords, password), slices.Contains(r.Nodes, node)
	switch {
	case i < 0:
	case i == len(r.Passwords)-1:
		if !hadLatest {
			r.Nodes = append(r.Nodes, node)
		}
		return false
	case hadLatest:
		r.Passwords = slices.Delete(r.Passwords, i, i+1)
	default:
		return false
	}
	r.Passwords = append(r.Passwords, password)
	r.Passwords = r.Passwords[max(0, len(r.Passwords)-maxPasswords):]
	r.Nodes = []int32{node}
	return true
}

func hash(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:hashBytes])
}

func byPath(grants []declared.Grant) map[string][]declared.Grant {
	grouped, seen := map[string][]declared.Grant{}, map[declared.Grant]bool{}
	for _, g := range grants {
		if !seen[g] {
			path := historyRoot + "/" + hash(g.Principal)
			grouped[path] = append(grouped[path], g)
		}
		seen[g] = true
	}
	return grouped
}

// given returns those of the grants that must not be given again.
func (h history) given(ctx context.Context, grants []declared.Grant) (map[declared.Grant]bool, error) {
	given, err := h.read(ctx, grants)
	if err != nil || !slices.ContainsFunc(grants, func(g declared.Grant) bool { return !given[g] }) {
		return given, err
	}
	// A grant may seem new only because this node's copy of the metadata is behind.
	if err := metatree.Sync(ctx, h.tree); err != nil {
		return nil, fmt.Errorf("%w: %w", errHistory, err)
	}
	return h.read(ctx, grants)
}

func (h history) read(ctx context.Context, grants []declared.Grant) (map[declared.Grant]bool, error) {
	all := map[declared.Grant]bool{}
	for path, grants := range byPath(grants) {
		given, _, err := h.compare(ctx, path, grants)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", errHistory, err)
		}
		for _, g := range given {
			all[g] = true
		}
	}
	return all, nil
}

// remember follows the changes themselves, so that a start that is cut short does not look like a revocation.
func (h history) remember(ctx context.Context, grants []declared.Grant) error {
	for path, grants := range byPath(grants) {
		if err := h.update(ctx, path, grants); err != nil {
			return fmt.Errorf("%w: %w", errHistory, err)
		}
	}
	return nil
}

func (h history) update(ctx context.Context, path string, grants []declared.Grant) error {
	for {
		_, ops, err := h.compare(ctx, path, grants)
		if err != nil || len(ops) == 0 {
			return err
		}
		if err := metatree.Ensure(ctx, h.tree, historyRoot, nil); err != nil {
			return err
		}
		if err := h.tree.Multi(ctx, ops...); !errors.Is(err, meta.ErrNodeExists) && !errors.Is(err, meta.ErrBadVersion) {
			return err
		}
	}
}

// compare returns the grants that a record already has, and the write, if any, that brings it up to date.
func (h history) compare(ctx context.Context, path string, grants []declared.Grant) ([]declared.Grant, []meta.Op, error) {
	var r record
	stored, version, err := h.tree.Get(ctx, path)
	missing := errors.Is(err, meta.ErrNoNode)
	if missing {
		r.Salt = rand.Text()
	} else if err != nil {
		return nil, nil, err
	} else if err := json.Unmarshal(stored, &r); err != nil {
		return nil, nil, fmt.Errorf("%s: %w", path, err)
	}
	var given []declared.Grant
	for _, g := range grants {
		changed, err := r.add(h.node, g)
		if err != nil {
			return nil, nil, err
		}
		if !changed {
			given = append(given, g)
		}
	}
	data, err := json.Marshal(r)
	switch {
	case err != nil || bytes.Equal(data, stored):
		return given, nil, err
	case missing:
		return given, []meta.Op{meta.CreateOp(path, data, meta.Persistent)}, nil
	}
	return given, []meta.Op{meta.SetOp(path, data, version)}, nil
}
