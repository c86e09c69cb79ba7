package log

import (
	"testing"

	"gregor/log/vfs/crashfs"
	"gregor/log/vfs/faultfs"
)

// A follower that came back without its first segment would join the ISR, and never fetch those records again.
func TestPowerCutDoesNotMoveTheStartOfANewFollower(t *testing.T) {
	for seed := range uint64(16) {
		disk, random := newFS(t), rng(seed)
		fsys := faultfs.New(disk)
		o := options(fsys)
		o.Config, o.Replicated = Config{SegmentBytes: 100}, true
		l := mustOpen(t, o)
		var cuts []*crashfs.FS
		fsys.Observe(func(op faultfs.Op) {
			if op.Kind.Changes() {
				cuts = append(cuts, disk.CrashClone(random, crashfs.Random()))
			}
		})
		mustFollow(t, l.Follow(1), leaders(t, 1, 0, 10, 20))
		for _, o.FS = range cuts {
			if start := mustOpen(t, o).StartOffset(); start != 0 {
				t.Fatalf("seed %d: the log starts at %d", seed, start)
			}
		}
	}
}
