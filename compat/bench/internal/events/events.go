package events

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Batch returns a batch of magic 2 with so many events of about 1 KiB, and the size of its records before compression.
func Batch(codec kgo.CompressionCodec, count int, seed uint64) (batch []byte, uncompressed int, err error) {
	compressor, err := kgo.DefaultCompressor(codec)
	if err != nil {
		return nil, 0, err
	}
	random := rand.New(rand.NewPCG(seed, 0))
	now := time.Now().UnixMilli()
	var records []byte
	for i := range count {
		r := kmsg.Record{OffsetDelta: int32(i), Value: event(random, now)}
		r.Length = int32(len(r.AppendTo(nil)) - 1) // without the length itself, which is one byte while it is 0
		records = r.AppendTo(records)
	}
	compressed, used := compressor.Compress(new(bytes.Buffer), records)
	if used <= 0 {
		return nil, 0, fmt.Errorf("the client did not compress %d bytes of records", len(records))
	}
	b := kmsg.RecordBatch{
		PartitionLeaderEpoch: -1, Magic: 2, Attributes: int16(used), LastOffsetDelta: int32(count - 1),
		FirstTimestamp: now, MaxTimestamp: now, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1,
		NumRecords: int32(count), Records: compressed,
	}
	batch = b.AppendTo(nil)
	binary.BigEndian.PutUint32(batch[8:], uint32(len(batch)-12))
	binary.BigEndian.PutUint32(batch[17:], crc32.Checksum(batch[21:], crc32.MakeTable(crc32.Castagnoli)))
	return batch, len(records), nil
}

func event(r *rand.Rand, now int64) []byte {
	pick := func(words ...string) string { return words[r.IntN(len(words))] }
	e := fmt.Appendf(nil, `{"id":"%016x%016x","time":%d,"type":"order.%s","customer":{"id":%d,"country":"%s","ip":"10.%d.%d.%d"},"items":[`,
		r.Uint64(), r.Uint64(), now-r.Int64N(5000), pick("created", "paid", "shipped", "returned"), r.IntN(1e7),
		pick("DE", "US", "FR", "JP", "BR", "IN"), r.IntN(256), r.IntN(256), r.IntN(256))
	for len(e) < 900 {
		e = fmt.Appendf(e, `{"sku":"SKU-%06d","name":"%s %s","quantity":%d,"price":%d.%02d,"currency":"%s","warehouse":"%s-%d"},`,
			r.IntN(1e6), pick("small", "large", "wooden", "steel", "folding", "cordless", "spare"),
			pick("table", "lamp", "kettle", "drill", "shelf", "cable", "chair", "filter"), 1+r.IntN(5), r.IntN(500),
			r.IntN(100), pick("EUR", "USD"), pick("north", "south", "east", "west"), r.IntN(20))
	}
	return fmt.Appendf(e[:len(e)-1], `],"trace":"%016x"}`, r.Uint64())
}
