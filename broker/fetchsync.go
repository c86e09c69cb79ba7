package broker

import "math"

// syncWaits lists the partitions that the fetch reads to their end while acknowledged records are not synced. It has
// to wait for those even with a max wait of 0 or with older records to return, because clients take the high
// watermark in the response for the end of the partition.
func (f *fetch) syncWaits() []barrierWait {
	var waits []barrierWait
	for i := range f.parts {
		p := f.parts[i].partition
		if p == nil || p.Log == nil {
			continue
		}
		end, unsynced := p.AcknowledgedEnd()
		if unsynced && !p.Stalled() && f.reachesEnd(&f.parts[i]) {
			waits = append(waits, barrierWait{partition: p, end: end, done: p.NoteStall})
		}
	}
	return waits
}

// reachesEnd reports whether all that is readable of p may fit into the response. The end of an older segment counts
// too, since the segments after it may have nothing to read yet.
func (f *fetch) reachesEnd(p *fetchPart) bool {
	rest, err := p.partition.Log.Read(p.FetchOffset, math.MaxInt, f.limit, false)
	defer rest.Release()
	return err == nil && rest.Size <= max(min(int(p.MaxBytes), f.maxBytes), rest.FirstBatch)
}
