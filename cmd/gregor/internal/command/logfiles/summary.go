package logfiles

import (
	"encoding/binary"
	"fmt"
	"strconv"
	"time"

	"gregor/log/batch"
)

// summary is what dump prints of a batch. A number that the batch does not have is -1.
type summary struct {
	File          string `json:"file"`
	Position      int64  `json:"position"`
	Size          int    `json:"size"`
	BaseOffset    int64  `json:"base_offset"`
	LastOffset    int64  `json:"last_offset"`
	Records       int64  `json:"records"`
	Magic         int8   `json:"magic"`
	Compression   string `json:"compression"`
	MaxTimestamp  int64  `json:"max_timestamp"`
	LeaderEpoch   int32  `json:"leader_epoch"`
	ProducerID    int64  `json:"producer_id"`
	ProducerEpoch int16  `json:"producer_epoch"`
	BaseSequence  int32  `json:"base_sequence"`
	Transactional bool   `json:"transactional"`
	Control       string `json:"control,omitempty"`
}

func summarize(file string, b *checkedBatch) *summary {
	s := &summary{
		File: file, Position: b.position, Size: b.Size, BaseOffset: b.BaseOffset, LastOffset: b.LastOffset,
		Records: b.records, Magic: b.Magic, Compression: nameOf(int(b.Codec), "none", "gzip", "snappy", "lz4", "zstd"),
		MaxTimestamp: b.MaxTimestamp, LeaderEpoch: b.LeaderEpoch, ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1,
	}
	if h := &b.header; b.Magic == 2 {
		s.ProducerID, s.ProducerEpoch, s.BaseSequence = h.ProducerID, h.ProducerEpoch, h.BaseSequence
		s.Transactional = h.Transactional()
		if h.Control() {
			s.Control = controlType(b.data)
		}
	}
	return s
}

// controlType reads the key of a control record, which is a version and a type of two bytes each.
func controlType(data []byte) string {
	var reader batch.Reader
	var record batch.Record
	if reader.Reset(data, 0) != nil || !reader.Next(&record) || len(record.Key) < 4 {
		return "empty" // compaction has removed the marker
	}
	return nameOf(int(binary.BigEndian.Uint16(record.Key[2:])), "abort", "commit")
}

func nameOf(n int, names ...string) string {
	if n < len(names) {
		return names[n]
	}
	return strconv.Itoa(n)
}

func (s *summary) String() string {
	text := fmt.Sprintf("offsets=%d-%d records=%d position=%d size=%d magic=%d compression=%s time=%s",
		s.BaseOffset, s.LastOffset, s.Records, s.Position, s.Size, s.Magic, s.Compression, timeText(s.MaxTimestamp))
	if s.LeaderEpoch >= 0 {
		text += fmt.Sprintf(" leader_epoch=%d", s.LeaderEpoch)
	}
	if s.ProducerID >= 0 {
		text += fmt.Sprintf(" producer=%d producer_epoch=%d sequence=%d", s.ProducerID, s.ProducerEpoch, s.BaseSequence)
	}
	if s.Transactional {
		text += " transactional"
	}
	if s.Control != "" {
		text += " control=" + s.Control
	}
	return text
}

func timeText(millis int64) string {
	if millis < 0 {
		return "none"
	}
	return time.UnixMilli(millis).UTC().Format("2006-01-02T15:04:05.000Z")
}
