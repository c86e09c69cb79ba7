package control

import (
	"slices"

	"gregor/internal/inventory"
)

// publishGaps makes the round's comparison that of the link. What the round could not compare stays as it was.
func (r *round) publishGaps() {
	gaps := r.gaps
	for _, g := range r.knownGaps() {
		if slices.Contains(r.unfinished, g.Kind) && g.Level != inventory.Unknown && !slices.Contains(r.gaps, g) {
			gaps = append(gaps, g)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lastGaps = gaps
	if !r.offsetsRead.IsZero() {
		r.copiedAt = r.offsetsRead
	}
}

func (w *worker) knownGaps() []inventory.Gap {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.lastGaps
}
