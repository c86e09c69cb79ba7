package seed

import (
	"math"
	"slices"

	"gregor/broker/internal/backup/extents"
	"gregor/log"
	"gregor/log/batch"
	"gregor/log/producer"
	"gregor/log/skipped"
)

// Writer carries out a plan on a log that nothing else uses meanwhile.
type Writer struct {
	plan     *Plan
	log      *log.Log
	follower *log.Follower
	from     int64 // the first offset to append
}

// Begin takes a new log. Pass Target to extents.Download, and then call Finish.
func (p *Plan) Begin(l *log.Log) (*Writer, error) {
	if p.Segments != nil {
		err := l.Seed(log.Seed{
			Start: p.Start, Next: p.LocalStart(), Snapshot: p.snapshot, Epochs: encodeEpochs(epochsOf(p.Segments)),
		})
		if err != nil {
			return nil, err
		}
	}
	return &Writer{plan: p, log: l, follower: l.Follow(math.MaxInt32), from: p.LocalStart()}, nil
}

// Target returns what the log lacks.
func (w *Writer) Target() extents.Target {
	return extents.Target{Extents: w.plan.Extents(w.from), Write: w.write}
}

func (w *Writer) write(batches []byte) error {
	for len(batches) > 0 {
		first, err := batch.ReadEntry(batches)
		if err != nil {
			return err
		}
		if first.LastOffset < w.from {
			batches = batches[first.Size:]
			continue
		}
		if err := w.startAt(min(first.BaseOffset, w.from)); err != nil {
			return err
		}
		_, err = w.follower.Append(batches, log.CopyOptions{})
		return err
	}
	return nil
}

// startAt moves a log that is still new to its first offset.
func (w *Writer) startAt(offset int64) error {
	if offset == 0 || w.log.EndOffset() > 0 {
		return nil
	}
	return w.log.TruncateFullyAndStartAt(offset)
}

// Finish makes the records durable and committed. The log stays a follower.
func (w *Writer) Finish() error {
	l, p := w.log, w.plan
	if err := w.startAt(p.Start); err != nil {
		return err
	}
	if l.EndOffset() < p.End { // compaction has removed the last batches, whose offsets must not be used again
		if err := SkipTo(l, w.follower, p.End); err != nil {
			return err
		}
	}
	if err := l.Flush(); err != nil {
		return err
	}
	if err := w.follower.SetHighWatermark(p.End); err != nil {
		return err
	}
	return l.MoveStart(p.Start)
}

// SkipTo continues a log at a later offset, after an empty batch.
func SkipTo(l *log.Log, f *log.Follower, next int64) error {
	epoch, _ := l.LatestEpoch()
	_, err := f.Append(skipped.Filler(next-1, next-1, epoch), log.CopyOptions{})
	return err
}

// EndTransactions commits the open transactions of the given producers in a log that leads, and aborts the others.
// Those of the ongoing producers stay open.
func EndTransactions(l *log.Log, epoch int32, committing []int64, ongoing ...int64) error {
	for _, p := range l.Producers() {
		if p.TxnFirstOffset < 0 || slices.Contains(ongoing, p.ProducerID) {
			continue
		}
		marker := producer.Marker{
			ProducerID: p.ProducerID, Epoch: p.Epoch, CoordinatorEpoch: max(p.CoordinatorEpoch, 0),
			Commit: slices.Contains(committing, p.ProducerID),
		}
		if _, err := l.AppendMarker(marker, epoch); err != nil {
			return err
		}
	}
	return nil
}
