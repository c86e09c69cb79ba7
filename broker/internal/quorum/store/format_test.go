package store_test

import (
	"archive/zip"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/broker/internal/quorum/node"
	"gregor/broker/internal/quorum/quorumtest"
	"gregor/broker/internal/quorum/rpc"
	"gregor/broker/internal/quorum/store"
	"gregor/internal/meta"
)

const fixture = "../../../../testdata/format3"

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func dump(t *testing.T, tree meta.Tree, at string) []string {
	data, version, err := tree.Get(t.Context(), at)
	check(t, err)
	names, err := tree.Children(t.Context(), at)
	check(t, err)
	lines := []string{fmt.Sprintf("%s %d %q", at, version, data)}
	for _, name := range names {
		lines = append(lines, dump(t, tree, path.Join(at, name))...)
	}
	return lines
}

// unpack returns a directory with the content of a fixture's data.zip.
func unpack(t *testing.T, fixture string) string {
	stored, err := zip.OpenReader(filepath.Join(fixture, "data.zip"))
	check(t, err)
	defer stored.Close()
	root := t.TempDir()
	check(t, os.CopyFS(root, stored))
	return root
}

// Raft resumes on the stored directory. The network is in memory, because the fixture has the address of its node.
func TestFormat3(t *testing.T) {
	dir := filepath.Join(unpack(t, fixture), "data")
	contents, err := store.ReadOffline(dir)
	check(t, err)
	got := dump(t, contents.Machine.ReadOnly(), "/")
	text, err := os.ReadFile(filepath.Join(fixture, "tree.txt"))
	check(t, err)
	want := strings.Split(strings.TrimSpace(string(text)), "\n")
	if !slices.Equal(got, want) {
		t.Errorf("offline, the tree is\n%s", strings.Join(got, "\n"))
	}

	address, network, mux := contents.Servers[0].Address, quorumtest.NewNetwork(1), new(rpc.Mux)
	network.Listen(address, mux)
	s, err := store.Open(dir)
	check(t, err)
	n, err := node.Start(node.Config{Store: s, Network: network.From(address), Mux: mux, Address: address})
	check(t, err)
	defer n.Close()
	check(t, n.WaitReady(t.Context()))
	want = slices.DeleteFunc(want, func(line string) bool { // the new session has ended the old one
		return strings.HasPrefix(line, meta.ControllerPath+" ") || strings.HasPrefix(line, meta.BrokerPath(0)+" ")
	})
	if got := dump(t, n, "/"); !slices.Equal(got, want) {
		t.Errorf("after a start, the tree is\n%s", strings.Join(got, "\n"))
	}
}
