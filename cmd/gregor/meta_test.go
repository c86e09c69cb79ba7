package main

import (
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/meta"
)

// TestUnfinishedMove: after a gregor data meta import that was killed, serve says what to do, and meta get shows why.
func TestUnfinishedMove(t *testing.T) {
	dir := t.TempDir()
	startServe(t, nil, "--data-dir", dir, "--listen", "127.0.0.1:0").end(t, 0)
	tree, err := meta.OpenLocal(filepath.Join(dir, meta.FileName))
	if err != nil {
		t.Fatal(err)
	}
	const from = "ZooKeeper at zk1:2181/kafka"
	if err := tree.Multi(t.Context(), meta.CreateOp("/gregor", nil, meta.Persistent), meta.CreateOp("/gregor/unfinished", []byte(from), meta.Persistent)); err != nil {
		t.Fatal(err)
	}
	if err := tree.Close(); err != nil {
		t.Fatal(err)
	}
	code, _, errs := call(nil, "serve", "--data-dir", dir, "--listen", "127.0.0.1:0")
	if line := lastLines(errs); code != 1 || strings.Count(line, "\n") != 1 || !strings.Contains(line, from) || !strings.Contains(line, "repeat the gregor data meta export or import") {
		t.Errorf("serve: code %d\n%s", code, errs)
	}
	if code, out, errs := call(nil, "meta", "get", "/gregor/unfinished", "--data-dir", dir); code != 0 || out != from+"\n" {
		t.Errorf("meta get: code %d, %q, %s", code, out, errs)
	}
}
