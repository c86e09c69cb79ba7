package lag

import (
	"context"

	"gregor/log/batch"
)

// maxMarkerHeaders keeps one long backlog from using up the whole budget of CountMarkers.
const maxMarkerHeaders = 20

// CountMarkers returns how many of the Records of a finished reading are transaction markers, at least. It reads the
// headers of the first batches, and takes each from the budget.
func (m *Meter) CountMarkers(ctx context.Context, r *Reading, budget *int) (markers int64) {
	from := m.leaderOf(r.Partition.Leadership())
	offset := r.Skips.Move(r.End, -r.Records)
	for range min(*budget, maxMarkerHeaders) {
		if offset >= r.End || ctx.Err() != nil {
			break
		}
		*budget--
		raw, err := from.header(ctx, Position{r.Partition, offset})
		if err != nil {
			break
		}
		h, err := batch.ReadHeader(raw)
		if err != nil || h.LastOffset() < offset {
			break
		}
		if h.Control() {
			markers++
		}
		offset = r.Skips.Next(h.LastOffset() + 1)
	}
	return markers
}
