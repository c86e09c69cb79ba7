package log

import (
	"encoding/binary"

	"gregor/log/batch"
)

// StopHeader is the record header of the markers that end a mirror. Its value is a StopNote. So the log alone tells any
// later leader where the fork is, however many of the markers have reached it.
const StopHeader = "gregor.mirror.stop"

// StopNote is stored in big-endian order. A later version may append fields.
type StopNote struct {
	ID          [16]byte
	Fork        int64
	FirstOffset int64 // of the transaction that the marker ends; -1 in the reset marker
}

// Producer is a producer in one epoch.
type Producer struct {
	ID    int64 `json:"id"`
	Epoch int16 `json:"epoch"`
}

// Marker is a transaction marker.
type Marker struct {
	Offset   int64
	Producer Producer
	Commit   bool
	Stop     *StopNote // nil if a coordinator has written it
}

// AppendTo appends the marker of a stop, with the key and value that Kafka writes.
func (m Marker) AppendTo(dst []byte, timestamp int64, coordinatorEpoch int32) []byte {
	key := []byte{0, 0, 0, controlAbort}
	if m.Commit {
		key[3] = controlCommit
	}
	value := binary.BigEndian.AppendUint32([]byte{0, 0}, uint32(coordinatorEpoch))
	note, _ := binary.Append(nil, binary.BigEndian, m.Stop) // its size is fixed
	var w batch.Builder
	w.Reset(batch.Options{BaseOffset: m.Offset, Transactional: true, Control: true,
		Producer: &batch.Producer{ID: m.Producer.ID, Epoch: m.Producer.Epoch, Sequence: -1}})
	w.Append(timestamp, key, value, batch.RecordHeader{Key: StopHeader, Value: note})
	dst, _ = w.Finish(dst) // one uncompressed record always fits
	return dst
}

// ReadMarker reports false for any other batch, and for a marker that compaction has emptied.
func ReadMarker(b []byte) (Marker, bool) {
	var reader batch.Reader
	defer reader.Release()
	var record batch.Record
	h, err := batch.ReadHeader(b)
	if err != nil || !h.Control() || reader.Reset(b, 0) != nil || !reader.Next(&record) || len(record.Key) < 4 {
		return Marker{}, false
	}
	kind := binary.BigEndian.Uint16(record.Key[2:])
	m := Marker{Offset: h.BaseOffset, Producer: Producer{h.ProducerID, h.ProducerEpoch}, Commit: kind == controlCommit}
	for header := range record.Headers.All() {
		var note StopNote
		if _, err := binary.Decode(header.Value, binary.BigEndian, &note); err == nil && header.Key == StopHeader {
			m.Stop = &note
		}
	}
	return m, kind == controlAbort || kind == controlCommit
}
