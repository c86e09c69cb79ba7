package offline_test

import (
	"errors"
	"strings"
	"testing"

	"gregor/broker/internal/offline"
	"gregor/broker/internal/offline/adopt"
	"gregor/broker/internal/quorum/store"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/config"
	"gregor/internal/meta"
)

func (d dataDir) export(t testing.TB, z zooKeeper) offline.Moved {
	t.Helper()
	moved, err := z.serve(d.tools(zkSetting)).Export(t.Context(), true)
	brokertest.Must(t, err)
	return moved
}

func TestExportKilledAtEveryStep(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		for step, killed := 0, true; killed; step++ {
			z, d := newZooKeeper(t), newNode(t, content(1)...)
			_, err := z.intercept(d.tools(zkSetting), killAt(step)).Export(t.Context(), true)
			if killed = err != nil; killed && !errors.Is(err, errKilled) || z.usable(t) && d.canResume() {
				t.Fatalf("step %d: brokers start on both sides, or the error is %v", step, err)
			}
			if moved := d.export(t, z); !strings.Contains(moved.Next, "is complete") || !z.usable(t) || !has(t, z, meta.TopicPath("orders")) {
				t.Fatalf("step %d: ZooKeeper is not ready, or the command says %q", step, moved.Next)
			}
			if left := d.subdirectories(t); len(left) > 0 || d.canFound(t) {
				t.Fatalf("step %d: %v is left, or usable metadata", step, left)
			}
			wantError(t, d.checkSingle(t), "was moved to ZooKeeper")
		}
	})
}

func TestExportDryRun(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		z, d := newZooKeeper(t), newNode(t, content(1)...)
		moved, err := z.serve(d.tools(zkSetting)).Export(t.Context(), false)
		if brokertest.Must(t, err); moved.Topics != 1 || has(t, z, "/gregor") || !d.canResume() {
			t.Errorf("it plans %d topics, or has changed something", moved.Topics)
		}
	})
}

func TestCancelExport(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		z, joiner := newZooKeeper(t), newJoiner(t)
		if moved := joiner.export(t, z); !strings.Contains(moved.Next, "not complete") || joiner.canResume() {
			t.Fatalf("the node is not frozen, or is told %q", moved.Next)
		}
		elsewhere := joiner.tools("zookeeper.connect=other.invalid:2181")
		wantError(t, newZooKeeper(t).serve(elsewhere).CancelExport(t.Context()), "began to ZooKeeper at zk.invalid:2181")
		if brokertest.Must(t, z.serve(joiner.tools(zkSetting)).CancelExport(t.Context())); !joiner.canResume() {
			t.Fatal("the node is still frozen")
		}
		joiner.export(t, z)
		newNode(t, content(1)...).export(t, z)
		if wantError(t, z.serve(joiner.tools(zkSetting)).CancelExport(t.Context()), "the export is complete"); joiner.canResume() {
			t.Fatal("the node starts although ZooKeeper has the metadata")
		}
	})
}

func TestQuorumDirectoryOfALateNode(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		z, started, imported := newZooKeeper(t), newJoiner(t), newJoiner(t)
		conf, _, err := config.NewServer(started.tools(zkSetting).Layers...)
		brokertest.Must(t, err)
		if wantError(t, offline.RetireQuorum(t.Context(), conf, z), "run gregor data meta export on each"); !started.canResume() {
			t.Fatal("a start on the wrong ZooKeeper has deleted the quorum directory")
		}
		newNode(t, content(1)...).export(t, z)

		_, err = store.SetAside(started.path)
		brokertest.Must(t, err, store.CreateJoiner(started.path, started.identity()), offline.RetireQuorum(t.Context(), conf, z))
		if left := started.subdirectories(t); len(left) > 0 {
			t.Errorf("after a start on ZooKeeper, %v is left", left)
		}
		if imported.importForCluster(t, z); imported.canResume() || !imported.canFound(t) {
			t.Error("after a second import, the broker would not found a new quorum")
		}
		_, err = z.serve(started.tools(zkSetting)).Export(t.Context(), true)
		wantError(t, err, "was moved to the built-in quorum")
	})
}

func TestExportCopiesNoSecretInTheClear(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		const key = "listener.name.other.ssl.key.password"
		setting := meta.CreateOp(meta.BrokerConfigPath(1), meta.EncodeConfig(map[string]string{key: "s3cr3t"}), meta.Persistent)
		d := newNode(t, append(content(1), setting)...)
		_, err := newZooKeeper(t).serve(d.tools(zkSetting)).Export(t.Context(), true)
		if wantError(t, err, key); !d.canResume() {
			t.Error("the node is frozen, so the advised start would fail")
		}
	})
}

func TestOtherCommandsOnANode(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		d := newNode(t, content(1)...)
		for _, tools := range []offline.Tools{d.tools(), d.tools(clusterSetting)} {
			brokertest.Must(t, tools.ViewOrEmpty(t.Context(), func(tree meta.Tree) error {
				_, _, err := tree.Get(t.Context(), meta.TopicPath("orders"))
				return err
			}))
			if users, err := tools.Users(t.Context()); err != nil || len(users["ann"]) != 1 {
				t.Errorf("got users %v, %v", users, err)
			}
			wantError(t, tools.SetUser(t.Context(), "bob", "secret"), "run gregor security user with -b")
			_, err := tools.DeleteUser(t.Context(), "ann")
			wantError(t, err, "run gregor security user with -b")
		}
		err := offline.Leave(t.Context(), nil, []string{d.path}, "", func(*adopt.Leave) error { return nil })
		wantError(t, err, "gregor data meta export --zookeeper on each node")
	})
}

func TestUserBeforeTheFirstStartOfANode(t *testing.T) {
	t.Parallel()
	d := dataDir{path: t.TempDir() + "/new"}
	brokertest.Must(t, d.tools(clusterSetting).SetUser(t.Context(), "admin", "secret"))
	if users, err := d.tools(clusterSetting).Users(t.Context()); err != nil || len(users["admin"]) != 2 {
		t.Errorf("got users %v, %v", users, err)
	}
}
