package recovery

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/quorum/rpc"
	"gregor/broker/internal/quorum/state"
	"gregor/broker/internal/quorum/store"
	"gregor/internal/meta"
	"gregor/log/vfs"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func identity(nodeID int32) store.Identity {
	return store.Identity{
		Quorum: rpc.Quorum{Cluster: "cluster", Generation: 1, Founder: "founder"},
		Self:   rpc.Member{Node: nodeID, Directory: "old"},
	}
}

// seed has the topic "t". Its last partition has no state yet.
func seed(t *testing.T) *state.Machine {
	t.Helper()
	m := state.New()
	set := func(path string, data []byte) {
		check(t, edit(t.Context(), m, path, func([]byte) ([]byte, error) { return data, nil }))
	}
	set(meta.DeleteTopicsPath, nil)
	set(meta.BrokersPath, nil)
	set(meta.ControllerEpochPath, meta.EncodeEpoch(4))
	set(meta.ProducerIDBlockPath, meta.ProducerIDBlock{Start: 1000, End: 1999}.Encode())
	set(meta.TopicConfigPath("t"), meta.EncodeConfig(nil))
	replicas := meta.Replicas{0: {2, 1, 3}, 1: {1, 2, 3}, 2: {3}, 3: {1, 2}, 4: {1, 2}}
	set(meta.TopicPath("t"), meta.TopicNode{ID: [16]byte{1}, Replicas: replicas}.Encode())
	for n, isr := range [][]int32{{2, 1, 3}, {2, 3}, {3}, {1, 2}} {
		set(meta.PartitionStatePath("t", int32(n)), meta.PartitionState{Leader: isr[0], LeaderEpoch: 7, ISR: isr}.Encode())
	}
	return m
}

// newNode returns the disk of a node whose log registers a broker. Its last change is at the given index, and a
// barrier follows.
func newNode(t *testing.T, nodeID int32, lastChange uint64, partitions ...string) Disk {
	t.Helper()
	dir := t.TempDir()
	check(t, store.CreateFounder(dir, identity(nodeID), "a:9092", seed(t)))
	register, err := state.Multi(2, 1, 1, []meta.Op{meta.CreateOp(meta.BrokerPath(2), nil, meta.Ephemeral)})
	check(t, err)
	logs := []*raft.Log{
		{Index: 2, Term: 2, Data: state.BeginSession(identity(2).Self, 1)}, {Index: 3, Term: 2, Data: register},
	}
	for index := uint64(4); index <= lastChange; index++ {
		logs = append(logs, &raft.Log{Index: index, Term: 2, Data: state.EndSession(1)})
	}
	logs = append(logs, &raft.Log{Index: lastChange + 1, Term: 2, Type: raft.LogBarrier})
	s, err := store.Open(dir)
	check(t, err)
	check(t, errors.Join(s.Log.StoreLogs(logs), s.Close()))
	for _, name := range partitions {
		check(t, os.Mkdir(filepath.Join(dir, name), 0o755))
	}
	return Disk{FS: vfs.OS(), MetadataDir: dir, LogDirs: []string{dir}}
}

// survivor is node 1. It has lost t-3, and has t-2 and new-0 from changes that its metadata lacks.
func survivor(t *testing.T) Disk { return newNode(t, 1, 4, "t-0", "t-1", "t-2", "t-4", "new-0") }

func recovered(t *testing.T, disk Disk) *store.Contents {
	t.Helper()
	plan, err := Prepare(t.Context(), disk)
	check(t, err)
	_, err = plan.Execute()
	check(t, err)
	c, err := store.ReadOffline(disk.MetadataDir)
	check(t, err)
	return c
}

func TestPrepareDescribesAndChangesNothing(t *testing.T) {
	disk := survivor(t)
	plan, err := Prepare(t.Context(), disk)
	check(t, err)
	text := plan.Describe() + plan.NextSteps()
	for _, want := range []string{
		"term 2, index 5", "in sync for 2 of 5 partitions", "returns with its data: t-1\n",
		"returns with them: t-2, t-3\n", "*-stray: new-0, t-2\n", "before step 4.\n  4. Start the lost",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing from:\n%s", want, text)
		}
	}
	if c, err := store.ReadOffline(disk.MetadataDir); err != nil || c.Identity != identity(1) || c.LastIndex != 5 {
		t.Errorf("the directory has changed: %+v, %v", c, err)
	}
}

func TestRecover(t *testing.T) {
	c := recovered(t, survivor(t))
	q, self := c.Identity.Quorum, c.Identity.Self
	if q.Cluster != "cluster" || q.Generation != 2 || q.Founder != self.Directory || self.Node != 1 || self.Directory == "old" {
		t.Errorf("identity %+v", c.Identity)
	}
	if want := []rpc.Server{{Member: self, Address: "a:9092", Voter: true}}; !slices.Equal(c.Servers, want) {
		t.Errorf("servers %+v", c.Servers)
	}
	brokers, err := c.Machine.Children(t.Context(), meta.BrokersPath)
	if err != nil || len(brokers)+len(c.Machine.Sessions()) > 0 || c.LastIndex != 5+indexJump {
		t.Errorf("brokers %v, sessions %v, index %d, %v", brokers, c.Machine.Sessions(), c.LastIndex, err)
	}
	for path, want := range map[string]string{
		meta.ControllerEpochPath: "100004", meta.ProducerIDBlockPath: `"block_end":"1000001999"`,
	} {
		if data, _, err := c.Machine.Get(t.Context(), path); err != nil || !strings.Contains(string(data), want) {
			t.Errorf("%s is %s, want %s: %v", path, data, want, err)
		}
	}
	topics, err := controller.ReadTopics(t.Context(), c.Machine.ReadOnly())
	check(t, err)
	for n, want := range []struct {
		epoch int32
		isr   []int32
	}{
		{100007, []int32{1}}, {100007, []int32{2, 3}}, {100007, []int32{3}}, {100007, []int32{1, 2}}, {100000, []int32{1}},
	} {
		if p := topics[0].Partitions[n]; p.Leader != -1 || p.LeaderEpoch != want.epoch || !slices.Equal(p.ISR, want.isr) {
			t.Errorf("partition %d is %+v, want %+v", n, p, want)
		}
		if p := topics[0].Partitions[n]; p.Recovering != (len(p.Replicas) > 1) {
			t.Errorf("partition %d is %+v: only a leader that is recovering skips the lost offsets", n, p)
		}
	}
}

func TestPrepareRefuses(t *testing.T) {
	frozen, joiner := survivor(t), Disk{FS: vfs.OS(), MetadataDir: t.TempDir()}
	check(t, errors.Join(store.Freeze(frozen.MetadataDir, "zk:2181"), store.CreateJoiner(joiner.MetadataDir, identity(1))))
	unmounted := survivor(t)
	unmounted.LogDirs = append(unmounted.LogDirs, filepath.Join(t.TempDir(), "absent"))
	for want, disk := range map[string]Disk{"--cancel": frozen, "on another node": joiner, "mount that disk": unmounted} {
		if _, err := Prepare(t.Context(), disk); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// keep calls KeepReplicas and returns the partitions whose directories have been set aside.
func keep(t *testing.T, disk Disk, nodeID int32, tree meta.Tree) (strays []string) {
	t.Helper()
	check(t, KeepReplicas(t.Context(), disk, tree, nodeID, slog.New(slog.DiscardHandler)))
	paths, err := filepath.Glob(filepath.Join(disk.LogDirs[0], "*-stray"))
	check(t, err)
	for _, path := range paths {
		name, _, _ := strings.Cut(filepath.Base(path), ".")
		strays = append(strays, name)
	}
	return strays
}

func TestKeepReplicas(t *testing.T) {
	disk := survivor(t)
	tree := recovered(t, disk).Machine.ReadOnly()
	if got := keep(t, disk, 1, tree); !slices.Equal(got, []string{"new-0", "t-2"}) {
		t.Errorf("the survivor set aside %v", got)
	}
	for name, test := range map[string]struct {
		lastChange uint64
		tree       meta.Tree
		want       []string
	}{
		"knew the same": {5, tree, []string{"t-2", "t-3", "t-9"}},
		"knew more":     {6, tree, []string{"t-0", "t-2", "t-3", "t-9"}},
		"no recovery":   {6, seed(t).ReadOnly(), nil},
	} {
		t.Run(name, func(t *testing.T) {
			disk := newNode(t, 2, test.lastChange, "t-0", "t-1", "t-2", "t-3", "t-9")
			otherTopic := "version: 0\ntopic_id: AgAAAAAAAAAAAAAAAAAAAA"
			check(t, os.WriteFile(filepath.Join(disk.LogDirs[0], "t-3", "partition.metadata"), []byte(otherTopic), 0o644))
			_, err := store.SetAside(disk.MetadataDir)
			check(t, err)
			if got := keep(t, disk, 2, test.tree); !slices.Equal(got, test.want) {
				t.Errorf("set aside %v, want %v", got, test.want)
			}
			check(t, os.MkdirAll(filepath.Join(disk.LogDirs[0], "t-0"), 0o755))
			if got := keep(t, disk, 2, test.tree); !slices.Equal(got, test.want) {
				t.Errorf("the next start set aside %v, want %v", got, test.want)
			}
		})
	}
}

// After a restored node has voted, a log that is shorter than the recovered one can still have changes of its own.
func TestKeepReplicasOfAnotherHistory(t *testing.T) {
	elect := func(disk Disk, last uint64) Disk {
		logs := []*raft.Log{{Index: 6, Term: 3, Type: raft.LogNoop}}
		for index := uint64(7); index <= last; index++ {
			logs = append(logs, &raft.Log{Index: index, Term: 3, Data: state.EndSession(1)})
		}
		s, err := store.Open(disk.MetadataDir)
		check(t, err)
		check(t, errors.Join(s.Log.StoreLogs(store.Annotate(logs, 0)), s.Close()))
		return disk
	}
	tree := recovered(t, elect(survivor(t), 9)).Machine.ReadOnly()
	disk := elect(newNode(t, 2, 4, "t-0", "t-1"), 7)
	_, err := store.SetAside(disk.MetadataDir)
	check(t, err)
	if got := keep(t, disk, 2, tree); !slices.Equal(got, []string{"t-0"}) {
		t.Errorf("set aside %v", got)
	}
}
