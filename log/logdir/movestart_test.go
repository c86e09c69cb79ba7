package logdir

import (
	"testing"

	"gregor/internal/testkit/shorttest"
	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// TestMoveKeepsLogStart cuts the power after each call of a move to the directory that comes first in log.dirs: records that were deleted stay so.
func TestMoveKeepsLogStart(t *testing.T) {
	disk := crashfs.New()
	fsys := faultfs.New(disk)
	o, s := moving(t, fsys)
	a := TopicPartition{"a", 0}
	moved(t, s, a, "/d2")
	p, _ := s.Get(a)
	must(t, p.Log().MoveStart(2))
	must(t, s.CheckpointStarts())
	c := cutAtEveryChange(fsys, disk, 4)
	moved(t, s, a, "/d1")
	fsys.Observe(nil)
	c.mu.Lock()
	disks := c.disks
	c.mu.Unlock()
	for i, cut := range shorttest.Sample(disks) {
		again := o
		again.FS = cut
		w := mustOpenSet(t, again)
		if m := w.moves.get(a); m != nil {
			<-m.done
		}
		if p, ok := w.Get(a); !ok || p.Log().StartOffset() != 2 {
			t.Errorf("cut %d: %s, the log starts at %d", i, spread(w), p.Log().StartOffset())
		}
		must(t, w.Close())
	}
	must(t, s.Close())
}
