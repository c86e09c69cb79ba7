package diskspace

import (
	"gregor/internal/invariants"
	"gregor/log/diskroom"
)

// assertBalanced checks that no entry has been ended twice, and that the sums agree with their parts.
func (a *account) assertBalanced() {
	settling := int64(0)
	for _, r := range a.removed {
		settling += r.bytes
	}
	exceedsWhole := max(a.adding, a.lent) > a.working+a.reserved || a.firm > min(a.reserved, a.lent)
	if min(a.working, a.reserved, a.firm, a.held, a.adding) < 0 || exceedsWhole || settling != a.settling {
		invariants.Failf("the account of a disk does not add up: %+v", *a)
	}
}

// assertGranted checks that a job which has just been given room can write all of it. That must not stop producers
// beyond what the job repays, and data that stays must not have records deleted.
func (a *account) assertGranted(use diskroom.Use, repaid int64) {
	if a.usage.Total <= 0 || use == diskroom.Rescue {
		return
	}
	after := *a
	after.usage.Free -= a.reserved
	after.working += a.reserved
	after.firm = 0
	if after.usage.Free < 0 {
		invariants.Failf("a job was given room that the disk does not have: %+v", *a)
	}
	after.usage.Free += repaid
	if a.marks.levelAt(a.freeForProducers(), open) == open && a.marks.levelAt(after.freeForProducers(), open) != open {
		invariants.Failf("a job was given room that producers need: %+v", *a)
	}
	if use == diskroom.Addition && after.usage.Free+after.passing()-a.adding < a.marks.delete {
		invariants.Failf("a job was given room for which records are deleted: %+v", *a)
	}
}

// assertMayDelete checks that records are deleted early only because live data is above the watermark.
func (a *account) assertMayDelete() {
	if a.usage.Free+a.passing() >= a.marks.delete {
		invariants.Failf("records are deleted because of passing use of the disk: %+v", *a)
	}
}
