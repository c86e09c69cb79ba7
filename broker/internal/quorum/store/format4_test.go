package store_test

import (
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"gregor/broker/internal/core/controller"
	"gregor/broker/internal/quorum/rpc"
	"gregor/broker/internal/quorum/store"
	"gregor/internal/meta"
)

const format4 = "../../../../testdata/format4"

func TestFormat4Tree(t *testing.T) {
	root := unpack(t, format4)
	contents, err := store.ReadOffline(filepath.Join(root, "data"))
	check(t, err)
	tree := contents.Machine.ReadOnly()
	text, err := os.ReadFile(filepath.Join(root, "tree.txt"))
	check(t, err)
	if got := dump(t, tree, "/"); !slices.Equal(got, strings.Split(strings.TrimSpace(string(text)), "\n")) {
		t.Errorf("the tree is\n%s", strings.Join(got, "\n"))
	}

	partition := func(topic string) controller.Partition {
		data, version, err := tree.Get(t.Context(), meta.PartitionStatePath(topic, 0))
		check(t, err)
		state, err := meta.DecodePartitionState(data)
		check(t, err)
		p := controller.Partition{Replicas: []int32{3, 1}}
		p.SetState(state, version)
		return p
	}
	one := []int32{1}
	if p := partition("eligible"); !slices.Equal(p.ELR, one) || !slices.Equal(p.Unverified, one) || p.UncleanEpoch != 0 {
		t.Errorf("eligible-0 is %+v, want broker 1 eligible and unverified, and no unclean election", p)
	}
	if p := partition("unclean"); p.UncleanEpoch != 4 || p.LeaderEpoch != 6 {
		t.Errorf("unclean-0 is %+v, want leader epoch 6 after an unclean election in epoch 4", p)
	}
	data, _, err := tree.Get(t.Context(), meta.ELREpochPath)
	check(t, err)
	if epoch, err := meta.DecodeEpoch(data); epoch != 100004 {
		t.Errorf("the ELRs are valid up to controller epoch %d (%v), want 100004", epoch, err)
	}
}

// The first two leaderships are only under gregor.history. The others, and the commit index, are in raft's own entries.
func TestFormat4History(t *testing.T) {
	s, err := store.Open(filepath.Join(unpack(t, format4), "data"))
	check(t, err)
	defer s.Close()
	got := s.Summary()
	want := []rpc.Leadership{
		{Term: 1, Start: 1000000078},
		{Term: 2, Start: 1000000079, ID: "MRBTWIKFMEWOD"},
		{Term: 3, Start: 1000000739, ID: "IFBBGLK6GCWJU"},
		{Term: 4, Start: 1000000773, ID: "6QK73KNS2MPPH"},
		{Term: 5, Start: 1000000776, ID: "UA7TEZWOXEYCU"},
		{Term: 6, Start: 1000000811, ID: "OWRLCMHWAWYY7"},
	}
	if !reflect.DeepEqual(got.Leaderships, want) {
		t.Errorf("the leaderships are %+v", got.Leaderships)
	}
	if got.Snapshot.Index != 1000000738 || got.Committed != 1000000832 {
		t.Errorf("the snapshot ends at %d, and the log is committed up to %d", got.Snapshot.Index, got.Committed)
	}
}

func TestFormat4IsACopy(t *testing.T) {
	dir := filepath.Join(unpack(t, format4), "data")
	_, copied := store.IsCopy(dir)
	check(t, store.MarkOriginal(dir))
	mark, stillCopied := store.IsCopy(dir)
	birth, err := os.ReadFile(mark)
	check(t, err)
	if len(birth) == 0 {
		t.Skip("the file system does not record when a file was created")
	}
	if !copied || stillCopied {
		t.Errorf("the unpacked directory is a copy: %t, and after MarkOriginal: %t", copied, stillCopied)
	}
}
