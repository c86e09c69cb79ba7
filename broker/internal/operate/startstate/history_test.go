package startstate

import (
	"os"
	"path/filepath"
	"testing"

	"gregor/broker/internal/core/metatree"
	"gregor/internal/admin/declared"
	"gregor/internal/meta"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newTree(t *testing.T) meta.Tree {
	tree, err := meta.OpenLocal(filepath.Join(t.TempDir(), "metadata"))
	must(t, err)
	t.Cleanup(func() { tree.Close() })
	return tree
}

func TestOnlyAChangedFileSetsAPassword(t *testing.T) {
	tree := newTree(t)
	for _, start := range []struct {
		what     string
		node     int32
		password string
		sets     bool
	}{
		{"first start", 1, "a", true},
		{"restart", 1, "a", false},
		{"new node", 2, "a", false},
		{"rotation", 1, "b", true},
		{"node with the old file", 2, "a", false},
		{"rest of the rotation", 2, "b", false},
		{"rollback", 2, "a", true},
		{"node before its rollback", 1, "b", false},
	} {
		g := declared.Grant{Principal: "User:ann", Password: start.password}
		h, grants := history{tree, start.node}, []declared.Grant{g, g}
		given, err := h.given(t.Context(), grants)
		must(t, err)
		if given[g] == start.sets {
			t.Fatalf("%s: given is %v", start.what, given[g])
		}
		must(t, h.remember(t.Context(), grants))
	}
}

func TestStoredHistory(t *testing.T) {
	const (
		path   = "/gregor/declared-access/97be867b89aac316db0f0b6f7a4344c3"
		stored = `{"salt":"SALT","passwords":["6e54125c0871b18224628b21b74779fe"],"nodes":[1],` +
			`"acls":["d5dbd50bdd1641d2dc739b636663517f"]}`
		text = "{users: [{name: ann, password-env: P}], acls: [{user: ann, operation: read, topic: t}]}"
	)
	h, file := history{newTree(t), 1}, filepath.Join(t.TempDir(), "state.yaml")
	must(t, metatree.Ensure(t.Context(), h.tree, path, []byte(stored)))
	must(t, os.WriteFile(file, []byte(text), 0o600))
	state, err := declared.ReadFile(file, func(string) string { return "secret" })
	must(t, err)
	given, ops, err := h.compare(t.Context(), path, byPath(state.Grants())[path])
	if len(given) != 2 || len(ops) > 0 || err != nil {
		t.Errorf("got %v, %d writes and %v, want both grants and no write", given, len(ops), err)
	}
	if !meta.MayHoldSecrets(path) {
		t.Error("the hashes of passwords may be shown")
	}
}
