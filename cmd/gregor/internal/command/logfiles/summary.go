package logfiles

import (
	"encoding/binary"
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

func summarize(file string, b *checkedBatch) summary {
	s := summary{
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

func (s summary) appendText(line []byte) []byte {
	line = appendNumber(line, "offsets=", s.BaseOffset)
	line = appendNumber(line, "-", s.LastOffset)
	line = appendNumber(line, " records=", s.Records)
	line = appendNumber(line, " position=", s.Position)
	line = appendNumber(line, " size=", s.Size)
	line = appendNumber(line, " magic=", s.Magic)
	line = append(append(line, " compression="...), s.Compression...)
	line = appendTime(line, s.MaxTimestamp)
	if s.LeaderEpoch >= 0 {
		line = appendNumber(line, " leader_epoch=", s.LeaderEpoch)
	}
	if s.ProducerID >= 0 {
		line = appendNumber(line, " producer=", s.ProducerID)
		line = appendNumber(line, " producer_epoch=", s.ProducerEpoch)
		line = appendNumber(line, " sequence=", s.BaseSequence)
	}
	if s.Transactional {
		line = append(line, " transactional"...)
	}
	if s.Control != "" {
		line = append(append(line, " control="...), s.Control...)
	}
	return line
}

func appendNumber[N int | int8 | int16 | int32 | int64](line []byte, label string, n N) []byte {
	return strconv.AppendInt(append(line, label...), int64(n), 10)
}

func appendTime(line []byte, millis int64) []byte {
	line = append(line, " time="...)
	if millis < 0 {
		return append(line, "none"...)
	}
	return time.UnixMilli(millis).UTC().AppendFormat(line, "2006-01-02T15:04:05.000Z")
}
