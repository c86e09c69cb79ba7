package fetch

import (
	"cmp"
	"io"
	"slices"

	"gregor/log"
	"gregor/log/batch"
)

// sortingVersion is the first version of Fetch that KafkaJS does not use.
const sortingVersion = 12

// orderAborted puts the aborted transactions of p into the order in which its records meet them.
//
// Other clients sort the list, but KafkaJS takes at most its first entry for each record. With transactions that
// overlap, it delivers aborted records if the list is in the order of their markers, as Kafka's is.
func (f *fetch) orderAborted(p *partitionFetch) error {
	if f.client.Version >= sortingVersion || !overlap(p.aborted) {
		return nil
	}
	// A transaction that began before the records appears with its next batch, which is at the latest its marker.
	from := max(p.FetchOffset, p.slice.Offset)
	appears := map[int64]int64{} // by producer id
	for _, t := range p.aborted {
		if t.FirstOffset < from && from <= t.LastOffset {
			appears[t.ProducerID] = t.LastOffset
		}
	}
	if err := f.findFirstBatches(&p.slice, appears); err != nil {
		return err
	}
	position := func(t log.AbortedTxn) int64 {
		if t.FirstOffset < from && from <= t.LastOffset {
			return appears[t.ProducerID]
		}
		return t.FirstOffset
	}
	slices.SortFunc(p.aborted, func(a, b log.AbortedTxn) int { return cmp.Compare(position(a), position(b)) })
	return nil
}

// overlap reports whether any of the transactions, which are in the order of their markers, were open at one time.
func overlap(aborted []log.AbortedTxn) bool {
	for i := 1; i < len(aborted); i++ {
		if aborted[i].FirstOffset < aborted[i-1].LastOffset {
			return true
		}
	}
	return false
}

// findFirstBatches sets the value of each producer in offsets to the offset of its first batch in slice, if it has one.
func (f *fetch) findFirstBatches(slice *log.Slice, offsets map[int64]int64) error {
	w := f.handler.scratch.Get().(*scratch)
	defer f.handler.putScratch(w)
	w.entries.Reset(slice, 0)
	for left := len(offsets); left > 0; {
		b, err := w.entries.Next()
		if err == io.EOF {
			break
		}
		if err != nil {
			return err
		}
		h, err := batch.ReadHeader(b)
		if err != nil {
			continue // older formats have no transactions, and the client checks for damage
		}
		if known, wanted := offsets[h.ProducerID]; wanted && h.BaseOffset <= known {
			offsets[h.ProducerID] = h.BaseOffset
			left--
		}
	}
	return nil
}
