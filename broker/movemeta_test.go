package broker_test

import (
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"gregor/broker"
	"gregor/broker/internal/storage/metamove"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/config"
	"gregor/internal/meta"
)

// Half of a move is no metadata to start on, nor to hand to a Kafka.
func TestUnfinishedIsNotStarted(t *testing.T) {
	for mark, text := range map[string]string{metamove.MovedPath: "was moved to elsewhere", metamove.UnfinishedPath: "repeat the gregor data meta export or import that was cut short"} {
		dir := t.TempDir()
		brokertest.Start(t, dir).Stop()
		tree, err := meta.OpenLocal(filepath.Join(dir, meta.FileName))
		if err != nil {
			t.Fatal(err)
		}
		if err := tree.Multi(t.Context(), meta.CreateOp("/gregor", nil, meta.Persistent), meta.CreateOp(mark, []byte("elsewhere"), meta.Persistent)); err != nil {
			t.Fatal(err)
		}
		if err := tree.Close(); err != nil {
			t.Fatal(err)
		}
		if err := brokertest.New(t, broker.Config{}, dir).Start(t.Context()); err == nil || !strings.Contains(err.Error(), text) || !strings.Contains(err.Error(), dir) {
			t.Errorf("%s: started: %v", mark, err)
		}
		var script strings.Builder
		if _, err := broker.ExportZooKeeper(t.Context(), broker.Export{Dirs: []string{dir}}, &script); err == nil || !strings.Contains(err.Error(), text) || script.Len() > 0 {
			t.Errorf("%s: handed over: %v", mark, err)
		}
	}
}

func TestExportCopiesNoSecretInTheClear(t *testing.T) {
	const key, secret = "listener.name.other.ssl.key.password", "s3cr3t"
	dir := t.TempDir()
	b := brokertest.Start(t, dir)
	b.Stop()
	tree, err := meta.OpenLocal(filepath.Join(dir, meta.FileName))
	brokertest.Must(t, err)
	node := meta.EncodeConfig(map[string]string{key: secret})
	brokertest.Must(t, tree.Multi(t.Context(), meta.CreateOp(meta.BrokerConfigPath(b.NodeID()), node, meta.Persistent)))
	brokertest.Must(t, tree.Close())

	// This never answers, so that an export that gets as far as ZooKeeper fails in another way.
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	brokertest.Must(t, err)
	defer silent.Close()
	export := func() string {
		tools := broker.MetadataTools{Layers: []config.Layer{{Values: map[string]string{
			"log.dirs": dir, "zookeeper.connect": silent.Addr().String(), "zookeeper.connection.timeout.ms": "1",
		}}}}
		_, err := tools.Export(t.Context(), true)
		return fmt.Sprint(err)
	}
	if got := export(); !strings.Contains(got, key) || strings.Contains(got, secret) {
		t.Errorf("got %s", got)
	}
	brokertest.Start(t, dir, "password.encoder.secret", "another").Stop()
	if got := export(); strings.Contains(got, key) {
		t.Errorf("after the advised start: got %s", got)
	}
}
