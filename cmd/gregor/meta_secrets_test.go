package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/meta"
)

func TestMetaShowsNoSecret(t *testing.T) {
	dir := t.TempDir()
	startServe(t, nil, "--data-dir", dir, "--listen", "127.0.0.1:0").end(t, 0)
	const secret = "s3cr3t"
	nodes := map[string][]byte{
		"/config/users/broken": []byte(`{"config":{"SCRAM-SHA-256":"` + secret), "/gregor/scram-decoy-key": []byte(secret),
	}
	for i, key := range []string{
		"SCRAM-SHA-512", "listener.name.a.plain.sasl.jaas.config", "listener.name.A.ssl.keystore.key", "ssl.key.password",
		"vendor.api.secret",
	} {
		nodes[fmt.Sprint("/config/brokers/", i+5)] = meta.EncodeConfig(map[string]string{key: secret, "other": "visible"})
	}
	tree, err := meta.OpenLocal(filepath.Join(dir, meta.FileName))
	if err != nil {
		t.Fatal(err)
	}
	_ = tree.Multi(t.Context(), meta.CreateOp("/gregor", nil, meta.Persistent)) // it may exist
	for path, data := range nodes {
		if err := tree.Multi(t.Context(), meta.CreateOp(path, data, meta.Persistent)); err != nil {
			t.Error(err)
		}
	}
	if err := tree.Close(); err != nil {
		t.Fatal(err)
	}
	for path, data := range nodes {
		_, out, errs := call(nil, "meta", "get", path, "--data-dir", dir)
		if strings.Contains(out+errs, secret) || strings.Contains(out, "visible") != strings.Contains(string(data), "visible") {
			t.Errorf("%s: got %s%s", path, out, errs)
		}
	}
}
