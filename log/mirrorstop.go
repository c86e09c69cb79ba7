package log

import (
	"encoding/binary"

	"gregor/internal/mirrorlog"
	"gregor/log/batch"
)

// stopHeader is the record header of the markers that end a mirror. Its value is a stopNote. So the log alone tells any
// later leader where the fork is, however many of the markers have reached it.
const stopHeader = "gregor.mirror.stop"

// stopNote is stored in big-endian order. A later version may append fields.
type stopNote struct {
	ID          [16]byte
	Fork        int64
	FirstOffset int64 // of the aborted transaction; -1 in the reset marker
}

func (w mirrorWriter) Stop(id [16]byte) (mirrorlog.Stopped, error) {
	stopped, complete, err := w.earlierStop(id)
	if err != nil {
		return stopped, err
	}
	var markers []byte
	add := func(p ProducerInfo) {
		note := stopNote{id, stopped.Fork, p.TxnFirstOffset}
		markers = appendStopMarker(markers, stopped.End, w.log.now().UnixMilli(), p, note)
		stopped.End++
	}
	if !complete {
		for _, p := range w.log.Producers() {
			if p.TxnFirstOffset >= 0 {
				add(p)
				stopped.Aborted = append(stopped.Aborted,
					mirrorlog.Transaction{ProducerID: p.ProducerID, FirstOffset: p.TxnFirstOffset})
			}
		}
		add(ProducerInfo{ProducerID: mirrorlog.ResetProducerID, TxnFirstOffset: -1})
	}
	if _, err = w.Append(markers); err == nil && w.log.cfg.Load().FlushMessages > 1 {
		err = w.log.Flush() // the high watermark of such a log does not wait for the disk
	}
	return stopped, err
}

// earlierStop reads the markers that a stop with this id has left at the end of the log.
func (w mirrorWriter) earlierStop(id [16]byte) (stopped mirrorlog.Stopped, complete bool, err error) {
	end := w.log.EndOffset()
	stopped = mirrorlog.Stopped{Fork: end, End: end}
	b, err := w.BatchAt(end - 1)
	_, last, ok := readStopMarker(b)
	if !ok || last.ID != id {
		return stopped, false, err
	}
	stopped.Fork = last.Fork
	for offset := max(last.Fork, w.log.localStart()); offset < end; offset++ {
		if b, err = w.BatchAt(offset); err != nil {
			return stopped, false, err
		}
		h, note, ok := readStopMarker(b)
		if offset = max(offset, h.LastOffset()); ok && note.FirstOffset >= 0 {
			stopped.Aborted = append(stopped.Aborted,
				mirrorlog.Transaction{ProducerID: h.ProducerID, FirstOffset: note.FirstOffset})
		}
	}
	return stopped, last.FirstOffset < 0, nil
}

// appendStopMarker appends an ABORT marker with the key and value that Kafka writes.
func appendStopMarker(dst []byte, offset, now int64, p ProducerInfo, note stopNote) []byte {
	key := []byte{0, 0, 0, controlAbort}
	value := binary.BigEndian.AppendUint32([]byte{0, 0}, uint32(max(p.CoordinatorEpoch, 0)))
	encoded, _ := binary.Append(nil, binary.BigEndian, note) // its size is fixed
	var w batch.Builder
	w.Reset(batch.Options{BaseOffset: offset, Transactional: true, Control: true,
		Producer: &batch.Producer{ID: p.ProducerID, Epoch: p.Epoch, Sequence: -1}})
	w.Append(now, key, value, batch.RecordHeader{Key: stopHeader, Value: encoded})
	dst, _ = w.Finish(dst) // one uncompressed record always fits
	return dst
}

// readStopMarker reports false for any other batch.
func readStopMarker(b []byte) (h batch.Header, note stopNote, ok bool) {
	var reader batch.Reader
	var record batch.Record
	h, err := batch.ReadHeader(b)
	if err != nil || !h.Control() || reader.Reset(b, 0) != nil || !reader.Next(&record) {
		return batch.Header{}, note, false
	}
	for header := range record.Headers.All() {
		if header.Key == stopHeader {
			_, err := binary.Decode(header.Value, binary.BigEndian, &note)
			return h, note, err == nil
		}
	}
	return h, note, false
}
