package log

import (
	"encoding/binary"
	"fmt"

	"gregor/internal/invariants"
	"gregor/log/batch"
	"gregor/log/producer"
	"gregor/log/vfs"
)

// AppendMarker writes the control batch that ends m's transaction in this partition, with the log's clock in place of
// m.Timestamp. On return it is written but not yet durable, and the last stable offset moves when the high watermark
// passes it. For a producer without an open transaction, the marker only updates the epochs.
//
// The errors are producer.ErrFenced and producer.ErrCoordinatorFenced (wrapped), ErrNotLeader, ErrNoSpace, ErrOffline
// and ErrClosed. After an error, the marker is not in the log.
func (l *Log) AppendMarker(m producer.Marker, leaderEpoch int32) (Appended, error) {
	l.mu.Lock()
	out, err := l.appendMarker(m, leaderEpoch)
	l.mu.Unlock()
	if err == nil {
		l.appended(out.LastOffset+1, false)
	}
	l.keepFileLimit()
	return out, err
}

// appendMarker is AppendMarker with Log.mu held.
func (l *Log) appendMarker(m producer.Marker, leaderEpoch int32) (Appended, error) {
	if err := l.acceptsAppends(); err != nil {
		return Appended{}, err
	}
	if m.ProducerID < 0 || m.Epoch < 0 || m.ProducerID == batch.ResetProducerID {
		return Appended{}, fmt.Errorf("marker of producer %d epoch %d: %w", m.ProducerID, m.Epoch, batch.ErrInvalid)
	}
	if err := l.localProducers().CheckMarker(m); err != nil {
		return Appended{}, fmt.Errorf("marker refused: %w", err)
	}
	now := l.now().UnixMilli()
	m.Timestamp = now
	b := batch.AppendMarker(nil, batch.Producer{ID: m.ProducerID, Epoch: m.Epoch}, now, m.CoordinatorEpoch, m.Commit)
	h, err := batch.ReadHeader(b)
	if err != nil {
		return Appended{}, err
	}
	h.LeaderEpoch = leaderEpoch
	return l.write(b, &h, now, &m, appendMode{})
}

// CoordinatorEpoch returns the coordinator epoch of a producer's last marker, or -1.
func (l *Log) CoordinatorEpoch(producerID int64) int32 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.localProducers().CoordinatorEpoch(producerID)
}

// trackMarker updates the producer state and the transaction index of s with a marker. Log.mu must be held.
func (l *Log) trackMarker(s *segment, m producer.Marker, offset, now int64) {
	done, ended := l.producers.AppendMarker(m, offset, l.producerTime(now))
	l.publishProducers()
	if !ended {
		return
	}
	if invariants.Enabled {
		defer l.assertStableHeld(l.firstOpen.Load(), offset)
	}
	l.publishFirstOpen()
	if done.Aborted {
		s.addAborted(&done)
		s.writeAborted()
	}
}

// The types of markers, in the key of a control record (KIP-98).
const (
	controlAbort  = 0
	controlCommit = 1
)

// replay applies the current entry of scan to state. It returns the transaction that the entry aborts, or nil.
func (l *Log) replay(state *producer.State, scan *scanner, file vfs.File, now int64) (*producer.Completed, error) {
	b, err := l.headerOrMarker(scan)
	if err != nil {
		return nil, err
	}
	h, err := batch.ReadHeader(b)
	if err != nil || h.ProducerID < 0 {
		return nil, err
	}
	if !h.Control() {
		state.Append(producerBatch(&h), h.BaseOffset, now)
		return nil, nil
	}
	if len(b) < scan.entry.Size {
		if b, err = readAt(file, scan.at, scan.entry.Size); err != nil {
			return nil, err
		}
	}
	marker, ok := l.markerIn(b, &h)
	if !ok {
		return nil, nil
	}
	if done, ended := state.AppendMarker(marker, h.BaseOffset, now); ended && done.Aborted {
		return &done, nil
	}
	return nil, nil
}

// markerIn returns the transaction marker in the control batch b, if it has one.
func (l *Log) markerIn(b []byte, h *batch.Header) (producer.Marker, bool) {
	marker, err := readMarker(b, h)
	if err != nil {
		l.logger.Warn("control batch is not readable and ends no transaction", "dir", l.Dir(), "offset", h.BaseOffset,
			"error", err)
	}
	return marker, err == nil && marker.ProducerID >= 0
}

// readMarker decodes a control batch. The producer id of the result is -1 if the batch is not a transaction marker.
func readMarker(b []byte, h *batch.Header) (producer.Marker, error) {
	var reader batch.Reader
	var record batch.Record
	none := producer.Marker{ProducerID: -1}
	if err := reader.Reset(b, 0); err != nil {
		return none, err
	}
	if !reader.Next(&record) || len(record.Key) < 4 {
		return none, reader.Err()
	}
	kind := binary.BigEndian.Uint16(record.Key[2:])
	if kind != controlAbort && kind != controlCommit {
		return none, nil
	}
	marker := producer.Marker{ProducerID: h.ProducerID, Epoch: h.ProducerEpoch, Timestamp: h.MaxTimestamp, CoordinatorEpoch: -1,
		Commit: kind == controlCommit}
	if len(record.Value) >= 6 {
		marker.CoordinatorEpoch = int32(binary.BigEndian.Uint32(record.Value[2:]))
	}
	return marker, nil
}
