package groupcoord

import "gregor/internal/invariants"

// checkWriteOrder is called with each outcome. One that skipped a change would be taken for that change's too.
func (m *machine) checkWriteOrder(seq uint64) {
	if len(m.changes) > 0 && m.changes[0].seq < seq {
		invariants.Failf("write %d of group %q is reported before write %d", seq, m.ID(), m.changes[0].seq)
	}
}
