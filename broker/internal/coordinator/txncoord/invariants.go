package txncoord

import (
	"gregor/broker/internal/coordinator/txncoord/txn"
	"gregor/internal/invariants"
)

// checkDecision is called before each attempt. A marker that outlived its decision could end the next transaction.
func (d *delivery) checkDecision(t *txn.Txn) {
	want := txn.PrepareAbort
	if d.marker.Commit {
		want = txn.PrepareCommit
	}
	if t.State() != want {
		invariants.Failf("marker %+v is written to %v while %q is %v", d.marker, d.at, t.ID(), t.State())
	}
}

// checkCommitting is called before a commit marker is counted as written. A wrong count would let a backup take half
// of a transaction.
func (d *delivery) checkCommitting() {
	if d.shard.committing[d.marker.ProducerID] <= 0 {
		invariants.Failf("marker %+v is written to %v, but its commit has not begun", d.marker, d.at)
	}
}
