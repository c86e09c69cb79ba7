package backup

import (
	"time"
)

// erasure says that once the indexes below a number have expired, no pack has a record that was deleted before a time.
type erasure struct {
	number int64
	before time.Time
}

// trackErasure advances Status.Erased. It follows a stored moment. A pack cannot have a record that was deleted before
// its upload, so the oldest one with any deleted record decides.
func (r *recorder) trackErasure(c *cut, policy rewritePolicy) {
	if now := c.began.Round(0); r.erased.After(now) || r.erasing.before.After(now) { // the clock has gone back
		r.erased, r.erasing = time.Time{}, erasure{}
	}
	if r.erasing.number > r.expired.oldest.Base || len(c.behind) > 0 {
		return
	}
	if r.erasing.before.After(r.erased) {
		r.erased = r.erasing.before
	}
	r.erasing = erasure{r.last.Delta.Base, c.began}
	if r.changed {
		r.erasing.number = r.number
	}
	for p, l := range r.logs {
		at := c.positions[p]
		cleaned := at.Compacted && l.Extents.Bytes() > at.CompactedBytes
		for _, e := range l.Extents {
			stored := policy.storedAt(e)
			if stored.Before(r.erasing.before) && (cleaned && e.Size > 0 || policy.keepsDeleted(l.Start, e)) {
				r.erasing.before = stored
			}
		}
	}
}
