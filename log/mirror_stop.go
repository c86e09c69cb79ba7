package log

import (
	"slices"

	"gregor/log/batch"
)

// StopOptions say how a mirror ends.
type StopOptions struct {
	// ID tells these markers from those that were copied from another mirror.
	ID [16]byte
	// StoresFork promises that every replica gets Log.SetFork before a client appends to it. A log without transactions
	// then gets no marker, which some clients would hand to the application.
	StoresFork bool
	// Committed are the producers whose open transactions the source has committed. The others are aborted.
	Committed []Producer
}

// Stopped is the result of a stop, which is complete when the high watermark reaches End.
type Stopped struct {
	Fork    int64 // the first offset that did not come from the source
	End     int64
	Aborted []StoppedTxn
}

// StoppedTxn is a transaction that a stop has aborted.
type StoppedTxn struct {
	ProducerID  int64
	FirstOffset int64
}

// Stop ends the open transactions and appends the reset marker. It continues where an earlier call with the same
// ID ended, on this replica or another.
func (w *MirrorWriter) Stop(o StopOptions) (Stopped, error) {
	stopped, complete, err := w.earlierStop(o.ID)
	if err == nil {
		err = w.moveHold(NoLimit) // what Cut has left stays
	}
	if err != nil {
		return stopped, err
	}
	var markers []byte
	add := func(p ProducerInfo) {
		m := Marker{
			Offset: stopped.End, Producer: Producer{ID: p.ProducerID, Epoch: p.Epoch},
			Stop: &StopNote{ID: o.ID, Fork: stopped.Fork, FirstOffset: p.TxnFirstOffset},
		}
		m.Commit = slices.Contains(o.Committed, m.Producer)
		markers = m.AppendTo(markers, w.log.now().UnixMilli(), max(p.CoordinatorEpoch, 0))
		noteStopMarker(&stopped, m)
		stopped.End++
	}
	producers := w.log.Producers()
	transactional := func(p ProducerInfo) bool { return p.CoordinatorEpoch >= 0 || p.TxnFirstOffset >= 0 }
	begun := stopped.End > stopped.Fork
	if !complete && (begun || !o.StoresFork || slices.ContainsFunc(producers, transactional)) {
		for _, p := range producers {
			if p.TxnFirstOffset >= 0 {
				add(p)
			}
		}
		add(ProducerInfo{ProducerID: batch.ResetProducerID, TxnFirstOffset: -1})
	}
	if _, err = w.Append(markers); err == nil && w.log.cfg.Load().FlushMessages > 1 {
		err = w.log.Flush() // the high watermark of such a log does not wait for the disk
	}
	return stopped, err
}

// earlierStop reads the markers that a stop with this id has left at the end of the log.
func (w *MirrorWriter) earlierStop(id [16]byte) (stopped Stopped, complete bool, err error) {
	end := w.log.EndOffset()
	stopped = Stopped{Fork: end, End: end}
	b, err := w.BatchAt(end - 1)
	last, _ := ReadMarker(b)
	if last.Stop == nil || last.Stop.ID != id {
		return stopped, false, err
	}
	stopped.Fork = last.Stop.Fork
	for offset := max(stopped.Fork, w.log.LocalStart()); offset < end; offset++ {
		if b, err = w.BatchAt(offset); err != nil {
			return stopped, false, err
		}
		if m, _ := ReadMarker(b); m.Stop != nil {
			offset = m.Offset
			noteStopMarker(&stopped, m)
		}
	}
	return stopped, last.Stop.FirstOffset < 0, nil
}

func noteStopMarker(stopped *Stopped, m Marker) {
	if !m.Commit && m.Stop.FirstOffset >= 0 {
		stopped.Aborted = append(stopped.Aborted,
			StoppedTxn{ProducerID: m.Producer.ID, FirstOffset: m.Stop.FirstOffset})
	}
}
