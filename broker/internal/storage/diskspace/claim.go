package diskspace

import (
	"context"
	"maps"
	"slices"
	"time"

	"gregor/internal/config"
	"gregor/internal/invariants"
	"gregor/internal/limits/backoff"
	"gregor/log/diskroom"
)

// This file makes a disk a diskroom.Account.

// Open implements diskroom.Account.
func (d *disk) Open(use diskroom.Use, expected int64) diskroom.Claim {
	return &claim{disk: d, use: use, expected: expected}
}

// Available implements diskroom.Account.
func (d *disk) Available(use diskroom.Use) int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.refreshLocked()
	return max(d.account.room(use, 0), 0)
}

// RejectsProducers implements diskroom.Account.
func (d *disk) RejectsProducers() bool { return d.stopped.Load() != nil }

// Hold implements diskroom.Account.
func (d *disk) Hold(bytes int64, remove func()) diskroom.Entry {
	if remove == nil && config.DiskCapacity.Of(d.guard.Settings()) > 0 {
		return diskroom.Unlimited{} // these files have no names, so that limit does not count them
	}
	h := &hold{disk: d, bytes: bytes, remove: remove}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.account.held += bytes
	if remove != nil {
		d.removable[h] = struct{}{}
		if d.account.tight() {
			d.guard.Wake()
		}
	}
	return h
}

// hold is a diskroom.Entry. disk.mu guards its fields.
type hold struct {
	disk   *disk
	bytes  int64
	remove func()
}

func (h *hold) Keep() { h.end(false) }
func (h *hold) Free() { h.end(true) }

func (h *hold) end(removed bool) {
	d := h.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	d.account.held -= h.bytes
	if removed {
		d.account.remove(h.bytes, time.Now())
	}
	h.bytes = 0
	delete(d.removable, h)
}

// RemoveDeleted implements diskroom.Account.
func (d *disk) RemoveDeleted() {
	d.mu.Lock()
	holds := slices.Collect(maps.Keys(d.removable))
	d.mu.Unlock()
	for _, h := range holds {
		d.mu.Lock()
		_, waits := d.removable[h] // the removal for another one may have included it
		d.mu.Unlock()
		if waits {
			h.remove()
		}
	}
}

// claim is a diskroom.Claim. disk.mu guards its fields.
type claim struct {
	disk              *disk
	use               diskroom.Use
	expected, repaid  int64
	reserved, written int64
}

func (c *claim) Repays(bytes int64) {
	c.disk.mu.Lock()
	defer c.disk.mu.Unlock()
	if invariants.Enabled && (c.use != diskroom.Replacement || c.reserved != 0) {
		invariants.Failf("a claim of use %d repays after it has reserved %d bytes", c.use, c.reserved)
	}
	c.repaid = max(bytes, 0)
}

func (c *claim) Reserve(ctx context.Context, bytes int64) error { return c.grow(ctx, bytes, false) }
func (c *claim) Take(ctx context.Context, bytes int64) error    { return c.grow(ctx, bytes, true) }

// grow makes room if it has to: it removes deleted files, and waits for their space if that will be enough.
func (c *claim) grow(ctx context.Context, bytes int64, write bool) error {
	shortage, _ := c.try(bytes, write, false) // a loan can stop producers, so the deleted files go first
	if shortage == nil {
		return nil
	}
	c.disk.RemoveDeleted()
	c.disk.shrinkSegments()
	for deadline := time.Now().Add(settleTime); ; {
		c.disk.measure()
		isLate := time.Now().After(deadline)
		shortage, passes := c.try(bytes, write, false)
		if shortage != nil && (!passes || isLate) {
			shortage, passes = c.try(bytes, write, true)
		}
		if shortage == nil {
			return nil
		}
		if !passes || isLate {
			return shortage
		}
		if err := backoff.Sleep(ctx, recheckAfter); err != nil {
			return err
		}
	}
}

// try grants bytes, or returns the shortage and whether it will pass when the space of removed files is back.
func (c *claim) try(bytes int64, write, mayBorrow bool) (_ *diskroom.Shortage, passes bool) {
	d, a := c.disk, &c.disk.account
	d.mu.Lock()
	defer d.mu.Unlock()
	d.refreshLocked()
	more := bytes
	if write {
		more = max(bytes-c.reserved, 0)
	}
	room := a.room(c.use, c.repaid)
	if more > 0 && !mayBorrow {
		room = a.room(c.use, 0)
	}
	lacking := more - room
	if more == 0 {
		lacking -= a.marks.step // a job that only just fitted need not give up for the next few records
	}
	if lacking > 0 {
		has := c.written + c.reserved
		return &diskroom.Shortage{Dir: d.dirs[0], Need: max(c.expected, has+more), Available: max(has+room, 0)},
			lacking <= a.settling
	}
	c.change(more, 0)
	if invariants.Enabled && more > 0 {
		a.assertGranted(c.use, c.repaid)
	}
	if write {
		c.change(-bytes, bytes)
		d.budget.Add(-bytes)
	}
	return nil, false
}

// change adds to the reserved and the written bytes.
func (c *claim) change(reserved, written int64) {
	a := &c.disk.account
	c.reserved += reserved
	c.written += written
	a.reserved += reserved
	a.working += written
	if c.repaid > 0 {
		a.firm += reserved
		a.lent += reserved + written
	}
	if c.use == diskroom.Addition {
		a.adding += reserved + written
	}
}

func (c *claim) Keep() { c.end(false) }
func (c *claim) Free() { c.end(true) }

func (c *claim) end(removed bool) {
	d := c.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	if removed {
		d.account.remove(c.written, time.Now())
	}
	c.change(-c.reserved, -c.written)
}
