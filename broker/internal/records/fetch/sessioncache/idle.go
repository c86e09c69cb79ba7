package sessioncache

import (
	"cmp"
	"slices"
	"time"
)

// SweepInterval is how long a partition stays set aside before Sweep may recall it.
const SweepInterval = time.Minute

// Watch is whatever tells the user of a session that a partition which is set aside has changed.
type Watch interface {
	// Cancel is called once, when the partition is recalled or forgotten, or the session ends. No request but the
	// caller's uses the session then, and the cache is not locked.
	Cancel()
}

// Entry returns the i-th partition to read, as a handle that stays valid while the indexes change.
func (c *Context) Entry(i int) *Entry { return c.partitions().order[i] }

// Size is the number of partitions, including those that are set aside.
func (c *Context) Size() int { return c.partitions().size() }

// Attachment returns the place for a value that lives as long as the session, or nil without a session.
func (c *Context) Attachment() *any {
	if c.session == nil {
		return nil
	}
	return &c.session.attachment
}

// SetAside leaves the i-th partition out of later requests, until one names it or it is recalled. It keeps its place in
// the order of the session. End must follow.
func (c *Context) SetAside(i int, w Watch, now time.Time) {
	p := &c.session.parts
	e := p.order[i]
	e.watch, e.asideSince, e.asideElem = w, now, p.aside.PushBack(e)
}

// Recall makes partitions that are set aside part of this request. That changes the indexes of the others, but not
// their order.
func (c *Context) Recall(entries []*Entry) {
	p := c.partitions()
	for _, e := range entries {
		p.recall(e)
	}
	p.sort()
}

// RecallAll is Recall for all partitions.
func (c *Context) RecallAll() { c.partitions().recallAll() }

// Sweep recalls some of the partitions that have been set aside for SweepInterval, so that a change which no Watch has
// reported is found late rather than never. Their number follows the time since the last call, which spreads a pass
// over all of them across another interval.
func (c *Context) Sweep(now time.Time) {
	p := c.partitions()
	share := float64(min(now.Sub(p.swept), SweepInterval)) / float64(SweepInterval)
	p.swept = now
	for n := int(share * float64(p.size())); n >= 0 && p.aside.Len() > 0; n-- {
		oldest := p.aside.Front().Value.(*Entry)
		if now.Sub(oldest.asideSince) < SweepInterval {
			break
		}
		p.recall(oldest)
	}
	p.sort()
}

// recall does nothing unless e is set aside. The caller sorts.
func (p *partitions) recall(e *Entry) {
	if e.watch == nil {
		return
	}
	p.aside.Remove(e.asideElem)
	e.watch.Cancel()
	e.watch, e.asideElem = nil, nil
	p.order, p.unsorted = append(p.order, e), true
}

func (p *partitions) recallAll() {
	for p.aside.Len() > 0 {
		p.recall(p.aside.Front().Value.(*Entry))
	}
	p.sort()
}

func (p *partitions) sort() {
	if p.unsorted {
		slices.SortFunc(p.order, func(a, b *Entry) int { return cmp.Compare(a.rank, b.rank) })
		p.unsorted = false
	}
}
