package logdir

import (
	"syscall"
	"testing"

	"gregor/internal/testkit/shorttest"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// overlayfs cannot rename a directory that is part of a container's image.
func TestPartitionFromAnImageIsWholeOrGoneAfterAPowerCut(t *testing.T) {
	a := TopicPartition{"a", 0}
	for name, change := range map[string]func(*testing.T, *Set){
		"delete": func(t *testing.T, s *Set) { must(t, s.Delete(a)) },
		"move":   func(t *testing.T, s *Set) { moved(t, s, a, "/d2") },
		"set aside": func(t *testing.T, s *Set) {
			_, err := s.SetAside(a)
			must(t, err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			disk := crashfs.New()
			fsys := faultfs.New(disk)
			o, s := moving(t, fsys)
			fsys.Add(faultfs.Rule{Kind: faultfs.Rename, Err: syscall.EXDEV, Match: func(op faultfs.Op) bool {
				return op.Name == "/d1/a-0"
			}})
			cuts := cutAtEveryChange(fsys, disk, 1)
			change(t, s)
			fsys.Observe(nil)
			must(t, s.Close())
			if _, err := disk.Stat("/d1/a-0"); err == nil {
				t.Fatal("the directory is still there")
			}
			for i, cut := range shorttest.Sample(cuts.disks) {
				o.FS = cut
				s := mustOpenSet(t, o)
				switch p, found := s.Get(a); {
				case !found && name == "move":
					t.Errorf("cut %d: the partition is gone", i)
				case found && (p.Err() != nil || p.Log().EndOffset() != 3 || p.TopicID() != spec("a", 0).TopicID):
					t.Errorf("cut %d: the partition is not whole (%v)", i, p.Err())
				}
				s.Abandon()
			}
		})
	}
}
