package offline_test

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"gregor/broker/internal/offline"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/broker/internal/storage/metamove"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/meta"
)

func (d dataDir) importForCluster(t testing.TB, z zooKeeper) offline.Moved {
	t.Helper()
	moved, err := z.serve(d.tools(zkSetting, clusterSetting)).Import(t.Context(), true)
	brokertest.Must(t, err)
	return moved
}

func TestImportForCluster(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		z, first, second := newZooKeeper(t, content(1, 2, 3)...), newDataDir(t, 1), newDataDir(t, 2)
		moved, err := z.serve(first.tools(zkSetting, clusterSetting)).Import(t.Context(), false)
		if brokertest.Must(t, err); moved.Topics != 1 || !z.usable(t) || first.canFound(t) {
			t.Fatalf("the dry run plans %d topics, or has changed something", moved.Topics)
		}
		for range 2 {
			if moved := first.importForCluster(t, z); !strings.Contains(moved.Next, "--cluster "+nodeList) || !first.canFound(t) {
				t.Fatalf("the broker cannot found a quorum, or is told %q", moved.Next)
			}
		}
		wantError(t, metadatadir.CheckNotMoved(t.Context(), z, "ZooKeeper"), "start with --cluster")
		wantError(t, first.checkSingle(t), "--cluster "+nodeList)

		if moved := second.importForCluster(t, z); !strings.Contains(moved.Next, "not needed") || second.canFound(t) {
			t.Fatalf("a second broker can found a quorum too, or is told %q", moved.Next)
		}
		wantError(t, second.checkSingle(t), "--cluster "+nodeList)
		second.embedded(t, func(tree meta.Tree) {
			if !has(t, tree, "/config/users/ann") || has(t, tree, meta.TopicsPath) {
				t.Error("the second broker lacks the users, or has topics")
			}
		})
	})
}

func TestImportIsUndoneByExport(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		z, d := newZooKeeper(t, content(1)...), newDataDir(t, 1)
		d.importForCluster(t, z)
		_, err := z.serve(d.tools(zkSetting)).Import(t.Context(), true)
		wantError(t, err, "was moved to the built-in quorum")
		if _, err := z.serve(d.tools(zkSetting, clusterSetting)).Export(t.Context(), true); err != nil || !z.usable(t) || d.canFound(t) {
			t.Fatalf("the metadata is not back in ZooKeeper: %v", err)
		}
		wantError(t, d.checkSingle(t), "was moved to ZooKeeper")
		_, err = z.serve(d.tools(zkSetting)).Import(t.Context(), true)
		brokertest.Must(t, err, d.checkSingle(t))
	})
}

func TestImportRefusals(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		z := newZooKeeper(t, content(1, 2, 3)...)
		refused := func(d dataDir, text string, settings ...string) {
			t.Helper()
			_, err := z.serve(d.tools(append(settings, zkSetting)...)).Import(t.Context(), true)
			if wantError(t, err, text); !z.usable(t) || d.canFound(t) {
				t.Fatal("a refused import has changed something")
			}
		}
		refused(newDataDir(t, 1), "at least 3 nodes", "gregor.cluster=a.invalid,b.invalid,a.invalid:9092")
		refused(newDataDir(t, 1), "import for a cluster with --cluster")
		refused(dataDir{path: t.TempDir()}, "name the directories", clusterSetting)
		refused(newNode(t, content(1)...), "run gregor data meta export on each", clusterSetting)
		brokertest.Must(t, z.Multi(t.Context(), brokertest.UnreachableBroker(3)))
		refused(newDataDir(t, 1), "brokers 3 are registered", clusterSetting)
	})
}

// killAt returns an interceptor under which the process dies at a step, counted from 0. A step is a write, or the
// beginning of a pass over the tree or of a check for brokers; these separate the writes to the data directory.
func killAt(step int) func(brokertest.Call) error {
	var steps atomic.Int64
	return func(c brokertest.Call) error {
		if c.Method == "Multi" || c.Method == "Children" && (c.Path == "/" || c.Path == meta.BrokersPath) {
			steps.Add(1)
		}
		if steps.Load() > int64(step) {
			return errKilled
		}
		return nil
	}
}

func TestImportKilledAtEveryStep(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		for step, killed := 0, true; killed; step++ {
			for _, switchBroker := range []bool{false, true} {
				z, first, second := newZooKeeper(t, content(1, 2, 3)...), newDataDir(t, 1), newDataDir(t, 2)
				sides := func() (n int) {
					for _, starts := range []bool{z.usable(t), first.canFound(t), second.canFound(t)} {
						if starts {
							n++
						}
					}
					return n
				}
				_, err := z.intercept(first.tools(zkSetting, clusterSetting), killAt(step)).Import(t.Context(), true)
				if killed = err != nil; killed && !errors.Is(err, errKilled) || sides() > 1 {
					t.Fatalf("step %d: brokers start in %d places; %v", step, sides(), err)
				}
				if switchBroker {
					second.importForCluster(t, z)
				}
				if first.importForCluster(t, z); z.usable(t) || sides() != 1 {
					t.Fatalf("step %d, repeated: brokers start in %d places, or on ZooKeeper", step, sides())
				}
				first.embedded(t, func(tree meta.Tree) {
					if has(t, tree, metamove.UnfinishedPath) || usable(t, tree) != has(t, tree, meta.TopicPath("orders")) {
						t.Fatalf("step %d: the first broker keeps a part of the metadata", step)
					}
				})
			}
		}
	})
}

func TestImportLastNode(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		_, err := newNode(t, content(1, 2)...).tools().ImportLastNode(t.Context(), true)
		wantError(t, err, "move its replicas first")
		_, err = newJoiner(t).tools().ImportLastNode(t.Context(), true)
		wantError(t, err, "not the only one")

		generateID := meta.SetOp(meta.BrokerSequencePath, nil, meta.AnyVersion)
		d := newNode(t, append(content(1), generateID, generateID)...)
		if moved, err := d.tools().ImportLastNode(t.Context(), false); err != nil || moved.Topics != 1 || !d.canResume() || d.canFound(t) {
			t.Fatalf("the dry run fails or changes something: %v", err)
		}
		_, err = d.tools().ImportLastNode(t.Context(), true)
		if brokertest.Must(t, err, d.checkSingle(t)); d.canResume() {
			t.Fatal("the broker is still a node")
		}
		d.embedded(t, func(tree meta.Tree) {
			if data, _, _ := tree.Get(t.Context(), "/gregor/generation"); string(data) != "1" || !has(t, tree, meta.TopicPath("orders")) {
				t.Errorf("the topic is missing, or the generation is %q", data)
			}
			if _, generated, _ := tree.Get(t.Context(), meta.BrokerSequencePath); generated != 2 {
				t.Errorf("%d broker ids count as generated, want 2", generated)
			}
		})
	})
}
