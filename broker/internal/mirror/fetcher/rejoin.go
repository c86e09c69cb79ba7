package fetcher

import (
	"fmt"
	"slices"

	"gregor/log"
	"gregor/log/batch"
)

// rejoin is the way back for a log that has ended the transactions which were open at a failover by itself. Above the
// source's fork, each side then has markers of its own. If they agree on every outcome, consumers read the same from
// both, and the copy can go on without truncating anything.
type rejoin struct {
	fork    int64
	markers []stopMarker // of the source, one for each offset from the fork on
}

type stopMarker struct {
	log.Marker
	batch []byte
}

// standsIn reports whether two different batches at one offset are markers that may mean the same. If the local log
// ends with such a marker, the comparison is followed by a rejoin, which decides that.
func (c *cursor) standsIn(ourBatch, theirBatch []byte) bool {
	ours, ourOK := log.ReadMarker(ourBatch)
	theirs, theirOK := log.ReadMarker(theirBatch)
	switch {
	case !ourOK || !theirOK || ours.Offset != theirs.Offset:
		return false
	case theirs.Stop == nil: // the source has rejoined this log, and no transaction was open
		return isResetMarker(ourBatch) && ours.Stop != nil && ours.Stop.Fork == ours.Offset
	case ours.Stop != nil && *ours.Stop == *theirs.Stop:
		return false // a copy, which compaction has rewritten
	case ours.Offset == c.Log.EndOffset()-1:
		c.rejoin = &rejoin{fork: theirs.Stop.Fork}
		return true
	}
	return !isResetMarker(theirBatch)
}

// collectMarkers reads the markers of the source's stop, and with the last one takes the log past them.
func (f *fetcher) collectMarkers(c *cursor, batches []byte) error {
	r, next := c.rejoin, c.At.Offset
	for ; len(batches) > 0; next++ {
		e, _ := batch.ReadEntry(batches) // readRun has checked it
		b := slices.Clone(batches[:e.Size])
		batches = batches[e.Size:]
		if err := batch.Verify(b); err != nil {
			return damaged(next, err)
		}
		m, _ := log.ReadMarker(b)
		if m.Stop == nil || m.Offset != next {
			return diverged(r.fork)
		}
		r.markers = append(r.markers, stopMarker{m, b})
		if isResetMarker(b) {
			return f.finishRejoin(c)
		}
	}
	f.seek(c, rejoining, next)
	return nil
}

func (f *fetcher) finishRejoin(c *cursor) error {
	var ours []log.Marker
	for offset := c.rejoin.fork; offset < c.Log.EndOffset(); offset++ {
		b, err := c.writer.BatchAt(offset)
		if err != nil {
			return err
		}
		m, ok := log.ReadMarker(b)
		if !ok || m.Offset != offset {
			return diverged(offset)
		}
		ours = append(ours, m)
	}
	missing, err := c.rejoin.missing(ours)
	if err != nil {
		return err
	}
	_, err = c.writer.Append(missing)
	f.manager.config.NoteAppend(err)
	if err != nil {
		return fmt.Errorf("cannot append the source's markers at offset %d: %w", c.Log.EndOffset(), err)
	}
	c.rejoin = nil
	f.seek(c, copying, c.Log.EndOffset())
	return nil
}

// missing returns the source's markers for the transactions that ours leave open, moved to the offsets after ours. The
// two sides may have ended the transactions in another order, so copying on from there could skip one.
func (r *rejoin) missing(ours []log.Marker) (batches []byte, _ error) {
	committed := map[int64]bool{}
	for _, m := range slices.Backward(ours) { // a producer's first marker decides
		committed[m.Producer.ID] = m.Commit
	}
	next := r.fork + int64(len(ours))
	for _, theirs := range r.markers[:len(r.markers)-1] {
		switch commit, ended := committed[theirs.Producer.ID]; {
		case !ended:
			batch.Stamp(theirs.batch, next, 0)
			batches = append(batches, theirs.batch...)
			next++
		case commit && !theirs.Commit:
			return nil, failf("the transaction of producer %d from offset %d on was committed here, but the source's "+
				"failover aborted it; save its records elsewhere if you need them, and delete the topic here to "+
				"copy it again", theirs.Producer.ID, theirs.Stop.FirstOffset)
		case commit != theirs.Commit:
			return nil, diverged(theirs.Offset)
		}
	}
	if next > r.fork+int64(len(r.markers)) {
		return nil, diverged(r.fork)
	}
	return batches, nil
}
