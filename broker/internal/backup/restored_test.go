package backup

import (
	"fmt"
	"strings"
	"testing"
)

func TestNodesOfARestoreKeepTheirBytes(t *testing.T) {
	tree := Tree{}
	tree.SetRestoredEnds(Ends{{15: 1}: {0, 1 << 20}})
	tree.AddFormerID("first")
	tree.AddFormerID("second")
	for path, want := range map[string]string{
		"/gregor/restored/ends":       strings.Repeat("\x00", 15) + "\x01\x04\x00\x80\x80\x80\x01",
		"/gregor/restored/former-ids": "first\nsecond",
	} {
		if got := string(tree[path]); got != want || !included(path) {
			t.Errorf("%s has %q, want %q; in a backup: %t", path, got, want, included(path))
		}
	}
	for i := range maxFormerIDs - 1 {
		tree.AddFormerID(fmt.Sprint(i))
	}
	if ids := strings.Fields(string(tree[formerIDsNode])); len(ids) != maxFormerIDs || ids[0] != "second" {
		t.Errorf("%d ids are kept, from %s on", len(ids), ids[0])
	}
}
