package logdir

import (
	"path/filepath"

	"gregor/internal/invariants"
)

// The functions in this file run only behind invariants.Enabled.

// assertRemovable precedes the removal of a directory. The evidence is its name, which only a deletion or a move gives.
func assertRemovable(path string) {
	if _, kind := parseName(filepath.Base(path)); kind != deleted && kind != future {
		invariants.Failf("%s is removed, but was neither deleted nor the copy of a move", path)
	}
}

// assertBelow precedes a write of the checkpoints. One above a truncation in progress would make a crash look like a
// loss. The caller holds Dir.checkpoints.
func (cs *ceilings) assertBelow(set checkpointSet) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for c := range cs.all {
		for file := range set {
			if offset := set[file][c.id]; c.lowered && offset > c.offset {
				invariants.Failf("checkpoint %d of %s is written as %d during a truncation to %d", file, c.id, offset, c.offset)
			}
		}
	}
}

// assertSynced precedes the marker of a clean stop, after which the next start checks no record.
func (d *Dir) assertSynced() {
	for _, p := range d.Partitions() {
		if l := p.Log(); l != nil && l.RecoveryPoint() != l.EndOffset() {
			invariants.Failf("the stop counts as clean, but %s is synced up to %d and ends at %d",
				p.dir, l.RecoveryPoint(), l.EndOffset())
		}
	}
}
