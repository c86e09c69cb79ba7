package layout

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"

	"gregor/broker/internal/tiered/objectstore"
)

// ChunkSize is the size of the chunks in the manifests that Upload writes.
const ChunkSize = 4 << 20

const maxManifestBytes = 4 << 20

// ErrEncrypted is the error for a segment that the plugin encrypted.
var ErrEncrypted = errors.New("the segment was written with rsm.config.encryption.enabled=true, and gregor cannot " +
	"decrypt it; copy the topic from Apache Kafka with gregor mirror")

// Segment is what a manifest says about the records of a segment.
type Segment struct {
	Name
	EndOffset      int64 // the last offset
	MaxTimestamp   int64
	BrokerID       int32
	EventTimestamp int64
	// LeaderEpochs has the first offset of each leader epoch in the segment.
	LeaderEpochs map[int32]int64
}

// Manifest describes a stored segment.
type Manifest struct {
	Segment Segment
	// Size is that of the segment before any compression.
	Size    int64
	Indexes IndexRanges
	// chunks is nil unless the log object is compressed.
	chunks *chunks
}

// document is the JSON of a manifest. The plugin rejects fields that it does not know, so none may be added.
type document struct {
	Version     string      `json:"version"`
	Chunks      chunkIndex  `json:"chunkIndex"`
	Indexes     IndexRanges `json:"segmentIndexes"`
	Compression bool        `json:"compression"`
	Encryption  *struct{}   `json:"encryption,omitempty"`
	Segment     struct {
		ID struct {
			Partition struct {
				TopicID string `json:"topicId"`
				Name    struct {
					Topic     string `json:"topic"`
					Partition int32  `json:"partition"`
				} `json:"topicPartition"`
			} `json:"topicIdPartition"`
			ID string `json:"id"`
		} `json:"remoteLogSegmentId"`
		StartOffset    int64           `json:"startOffset"`
		EndOffset      int64           `json:"endOffset"`
		MaxTimestamp   int64           `json:"maxTimestampMs"`
		BrokerID       int32           `json:"brokerId"`
		EventTimestamp int64           `json:"eventTimestampMs"`
		LeaderEpochs   map[int32]int64 `json:"segmentLeaderEpochs"`
	} `json:"remoteLogSegmentMetadata"`
}

func encodeManifest(s Segment, size int64, indexes IndexRanges) ([]byte, error) {
	if size < 0 || size > math.MaxInt32 {
		return nil, fmt.Errorf("a segment cannot have %d bytes", size)
	}
	d := document{Version: "1", Indexes: indexes, Chunks: chunkIndex{Type: "fixed", ChunkSize: ChunkSize,
		FileSize: int32(size), StoredSize: ChunkSize, LastStoredSize: int32((size-1)%ChunkSize + 1)}}
	m, p := &d.Segment, &d.Segment.ID.Partition
	p.TopicID, p.Name.Topic, p.Name.Partition = formatID(s.TopicID), s.Topic, s.Partition
	m.ID.ID, m.StartOffset, m.EndOffset, m.MaxTimestamp = formatID(s.ID), s.StartOffset, s.EndOffset, s.MaxTimestamp
	m.BrokerID, m.EventTimestamp, m.LeaderEpochs = s.BrokerID, s.EventTimestamp, s.LeaderEpochs
	return json.Marshal(d)
}

// ReadManifest reads and checks the manifest of a segment.
func ReadManifest(ctx context.Context, store objectstore.Store, name Name) (*Manifest, error) {
	data, err := objectstore.ReadAll(ctx, store, name.Manifest(), maxManifestBytes)
	if err != nil {
		return nil, err
	}
	m, err := parseManifest(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %w", name.Manifest(), objectstore.ErrDamaged, err)
	}
	if m.Segment.Name != name {
		return nil, fmt.Errorf("%s: %w: it describes the segment %q", name.Manifest(), objectstore.ErrDamaged, m.Segment.Name)
	}
	return m, nil
}

func parseManifest(data []byte) (*Manifest, error) {
	var d document
	err := json.Unmarshal(data, &d)
	s, p := &d.Segment, &d.Segment.ID.Partition
	switch {
	case err != nil:
		return nil, fmt.Errorf("the manifest is damaged: %w", err)
	case d.Version != "1":
		return nil, fmt.Errorf("the manifest has version %.20q, and this release reads only version 1", d.Version)
	case d.Encryption != nil:
		return nil, ErrEncrypted
	case d.Chunks.FileSize < 0 || d.Chunks.ChunkSize <= 0 || s.StartOffset < 0 || s.EndOffset < s.StartOffset:
		return nil, errors.New("the manifest has an impossible size or offset")
	}
	m := &Manifest{Size: int64(d.Chunks.FileSize), Indexes: d.Indexes, Segment: Segment{
		Name:      Name{p.Name.Topic, parseID(p.TopicID), p.Name.Partition, s.StartOffset, parseID(s.ID.ID)},
		EndOffset: s.EndOffset, MaxTimestamp: s.MaxTimestamp, BrokerID: s.BrokerID,
		EventTimestamp: s.EventTimestamp, LeaderEpochs: s.LeaderEpochs,
	}}
	if err := m.Indexes.check(); err != nil {
		return nil, err
	}
	if d.Compression {
		m.chunks, err = d.Chunks.locate()
	}
	return m, err
}
