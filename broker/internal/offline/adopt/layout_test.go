package adopt

import (
	"strings"
	"testing"

	"gregor/broker/internal/core/controller"
	"gregor/internal/meta/kraft"
)

func TestTrailingSlashDoesNotHideDamage(t *testing.T) {
	f := newFixture(t)
	f.put("/a/t-1/00000000000000000000.log", strings.Replace(f.batch(0, 7, 3), "value", "other", 1))
	wantBlocked(t, f.inspect(Options{Dirs: []string{"/a/"}, Full: true}), "is damaged")
}

func TestCopiedPartitionBlocks(t *testing.T) {
	f := newFixture(t)
	f.put("/a/t.bak-0/00000000000000000000.log", "")
	f.put("/a/t.bak-0/partition.metadata", "version: 0\ntopic_id: kALPolkCTO2ScoCqTgFPoQ")
	wantBlocked(t, f.inspect(Options{}), "one is a copy")
}

func TestMovedLastPartitionBlocks(t *testing.T) {
	f := newFixture(t)
	if err := f.mem.RemoveAll("/a/t-1"); err != nil {
		t.Fatal(err)
	}
	wantBlocked(t, f.inspect(Options{}), "partitions 1 of 2 are not in these directories")
}

// writeKRaft adds the directory /k, the first of disks, with metadata for a topic t that is on the last of them.
func (f *fixture) writeKRaft(disks ...[16]byte) {
	f.t.Helper()
	levels, _ := kraft.Release("4.4")
	f.put("/k/meta.properties", "version=1\nnode.id=1\ncluster.id=x\ndirectory.id="+controller.FormatID(disks[0]))
	topic := &kraft.Topic{Name: "t", ID: [16]byte{9}, Partitions: map[int32]kraft.Partition{0: {Directories: disks[len(disks)-1:]}}}
	w := &kraft.Wanted{Node: 1, LogDirs: disks, Features: levels, Topics: []*kraft.Topic{topic}}
	if _, err := kraft.Write(f.mem, kraft.Path("/k"), w); err != nil {
		f.t.Fatal(err)
	}
}

// After a kill, a partition on a forgotten disk is still in its first leader epoch, like one that was never created.
func TestForgottenDiskBlocks(t *testing.T) {
	f := newFixture(t)
	f.writeKRaft([16]byte{1}, [16]byte{2})
	wantBlocked(t, f.inspect(Options{Dirs: []string{"/k"}}), "name all log.dirs")
}
