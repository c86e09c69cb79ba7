package offline_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"gregor/broker/internal/core/metatree"
	"gregor/broker/internal/offline"
	"gregor/broker/internal/quorum/rpc"
	"gregor/broker/internal/quorum/state"
	"gregor/broker/internal/quorum/store"
	"gregor/broker/internal/storage/metadatadir"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/internal/config"
	"gregor/internal/meta"
	"gregor/log/logdir"
	"gregor/log/vfs"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	clusterID = "abcdefghijklmnopqrstuv"
	// Nothing connects to these: the tools get their tree from a hook, and no node is started.
	zkSetting      = "zookeeper.connect=zk.invalid:2181"
	nodeList       = "a.invalid:9092,b.invalid:9092,c.invalid:9092"
	clusterSetting = "gregor.cluster=" + nodeList
)

var errKilled = errors.New("killed")

func wantError(t testing.TB, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("got %v, want an error with %q", err, text)
	}
}

// content returns the ops that create a cluster with a user, and a topic on the given brokers.
func content(replicas ...int32) []meta.Op {
	return []meta.Op{
		meta.CreateOp(meta.ClusterIDPath, meta.EncodeClusterID(clusterID), meta.Persistent),
		brokertest.ToolTopic("orders", strings.ReplaceAll(fmt.Sprintf(`"0":%v`, replicas), " ", ",")),
		meta.CreateOp("/config/users/ann", meta.EncodeConfig(map[string]string{"SCRAM-SHA-256": "x"}), meta.Persistent),
	}
}

type zooKeeper struct{ *brokertest.ZooKeeper }

func newZooKeeper(t testing.TB, ops ...meta.Op) zooKeeper {
	z := zooKeeper{brokertest.NewZooKeeper(t)}
	if len(ops) > 0 {
		brokertest.Must(t, meta.EnsureRoot(t.Context(), z, ops...))
	}
	return z
}

// serve makes the tools use z.
func (z zooKeeper) serve(tools offline.Tools) offline.Tools { return z.intercept(tools, nil) }

func (z zooKeeper) intercept(tools offline.Tools, f func(brokertest.Call) error) offline.Tools {
	tools.Connect = func() metatree.Tree {
		session := z.Session()
		session.Intercept(f)
		return session
	}
	return tools
}

// usable reports whether a broker with data would start on z.
func (z zooKeeper) usable(t testing.TB) bool { return usable(t, z) }

func usable(t testing.TB, tree meta.Tree) bool {
	return has(t, tree, meta.ClusterIDPath) && metadatadir.CheckNotMoved(t.Context(), tree, "") == nil
}

func has(t testing.TB, tree meta.Tree, path string) bool {
	_, _, err := tree.Get(t.Context(), path)
	return err == nil
}

// dataDir is the directory of a stopped broker.
type dataDir struct {
	path string
	id   int32
}

func newDataDir(t testing.TB, id int32) dataDir {
	d := dataDir{t.TempDir(), id}
	brokertest.Must(t, logdir.WriteIdentity(vfs.OS(), d.path, logdir.Identity{BrokerID: id, ClusterID: clusterID}, time.Now()))
	return d
}

// newNode returns the directory of the only node of a cluster.
func newNode(t testing.TB, ops ...meta.Op) dataDir {
	d, seed := newDataDir(t, 1), newZooKeeper(t, ops...)
	machine, err := state.FromTree(t.Context(), seed)
	brokertest.Must(t, err, store.CreateFounder(d.path, d.identity(), "a.invalid:9092", machine))
	return d
}

// newJoiner returns the directory of a node of newNode's quorum that has received nothing.
func newJoiner(t testing.TB) dataDir {
	d := newDataDir(t, 2)
	brokertest.Must(t, store.CreateJoiner(d.path, d.identity()))
	return d
}

func (d dataDir) identity() store.Identity {
	return store.Identity{
		Quorum: rpc.Quorum{Cluster: clusterID, Generation: 1, Founder: "dir1"},
		Self:   rpc.Member{Node: d.id, Directory: fmt.Sprint("dir", d.id)},
	}
}

func (d dataDir) tools(settings ...string) offline.Tools {
	layer, _ := config.Settings("test", append(settings, "log.dirs="+d.path))
	return offline.Tools{Layers: []config.Layer{layer}}
}

// embedded calls do with the embedded metadata, if there is any.
func (d dataDir) embedded(t testing.TB, do func(meta.Tree)) {
	file := filepath.Join(d.path, meta.FileName)
	if _, err := os.Stat(file); err != nil {
		return
	}
	tree, err := meta.OpenLocal(file)
	brokertest.Must(t, err)
	defer tree.Close()
	do(tree)
}

// canFound reports whether the broker has metadata to found a quorum with.
func (d dataDir) canFound(t testing.TB) (can bool) {
	d.embedded(t, func(tree meta.Tree) { can = usable(t, tree) })
	return can
}

// canResume reports whether the broker would start as a node of its quorum.
func (d dataDir) canResume() bool {
	s, err := store.Open(d.path)
	return err == nil && s.Close() == nil
}

// checkSingle returns what a start as a single broker says of the embedded metadata.
func (d dataDir) checkSingle(t testing.TB) error {
	err := errors.New("no embedded metadata")
	d.embedded(t, func(tree meta.Tree) { err = metadatadir.CheckSingle(t.Context(), tree, "the file") })
	return err
}

// subdirectories returns what Apache Kafka would take for partitions.
func (d dataDir) subdirectories(t testing.TB) (names []string) {
	entries, err := os.ReadDir(d.path)
	brokertest.Must(t, err)
	for _, e := range entries {
		if e.IsDir() {
			names = append(names, e.Name())
		}
	}
	return names
}
