package kafkatest

import (
	"encoding/binary"
	"hash/crc32"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/log/batch"
)

// Message encodes a message of magic 0 or 1. A nil key or value is null. Magic 0 has no timestamp.
func Message(magic, attributes byte, offset, ts int64, key, value []byte) []byte {
	b := binary.BigEndian.AppendUint64(nil, uint64(offset))
	b = append(b, 0, 0, 0, 0, 0, 0, 0, 0, magic, attributes)
	if magic == 1 {
		b = binary.BigEndian.AppendUint64(b, uint64(ts))
	}
	for _, v := range [][]byte{key, value} {
		if v == nil {
			b = append(b, 0xff, 0xff, 0xff, 0xff)
			continue
		}
		b = binary.BigEndian.AppendUint32(b, uint32(len(v)))
		b = append(b, v...)
	}
	binary.BigEndian.PutUint32(b[8:], uint32(len(b)-12))
	binary.BigEndian.PutUint32(b[12:], crc32.ChecksumIEEE(b[16:]))
	return b
}

// LegacyRecord is a record as an old client reads it.
type LegacyRecord struct {
	Offset, Timestamp int64
	Key, Value        string
}

// LegacyRecords decodes a message set as clients before Fetch v4 do, from an offset up to the first partial message. It
// fails the test on a newer magic.
func LegacyRecords(t testing.TB, set []byte, magic byte, from int64) (list []LegacyRecord) {
	t.Helper()
	for len(set) >= batch.OverheadSize {
		size := int(int32(uint32(set[8])<<24|uint32(set[9])<<16|uint32(set[10])<<8|uint32(set[11]))) + batch.OverheadSize
		if size > len(set) {
			return list
		}
		if set[batch.MagicPos] > magic {
			t.Fatalf("a message of magic %d for a client of magic %d", set[batch.MagicPos], magic)
		}
		if err := batch.Verify(set); err != nil {
			t.Fatal(err)
		}
		var r batch.Reader
		if err := r.Reset(set[:size], 0); err != nil {
			t.Fatal(err)
		}
		var rec batch.Record
		for r.Next(&rec) {
			if rec.Offset >= from {
				list = append(list, LegacyRecord{rec.Offset, rec.Timestamp, string(rec.Key), string(rec.Value)})
			}
		}
		if r.Err() != nil {
			t.Fatal(r.Err())
		}
		set = set[size:]
	}
	return list
}

// FetchLegacy is what a client of before Fetch v4 gets of one partition.
func (c *Client) FetchLegacy(version int16, topic string, offset int64, maxBytes int32) kmsg.FetchResponseTopicPartition {
	c.T.Helper()
	r := FetchRequest(topic, 0, offset, 0)
	r.ReplicaID = -1
	r.Topics[0].Partitions[0].PartitionMaxBytes = maxBytes
	resp := Do[*kmsg.FetchResponse](c, version, r)
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		c.T.Fatalf("answer is %+v", resp)
	}
	return resp.Topics[0].Partitions[0]
}

// ConsumeLegacy reads a partition from an offset to the end as an old consumer does.
func (c *Client) ConsumeLegacy(version int16, topic string, from int64, maxBytes int32) (list []LegacyRecord) {
	c.T.Helper()
	for range 10_000 {
		p := c.FetchLegacy(version, topic, from, maxBytes)
		if p.ErrorCode != 0 {
			c.T.Fatalf("v%d at %d: error %d", version, from, p.ErrorCode)
		}
		if p.RecordBatches == nil {
			c.T.Fatalf("v%d at %d: record set is null", version, from)
		}
		got := LegacyRecords(c.T, p.RecordBatches, byte(version/2), from)
		if len(got) == 0 {
			if len(p.RecordBatches) > 0 {
				c.T.Fatalf("v%d at %d: %d bytes without a message", version, from, len(p.RecordBatches))
			}
			return list
		}
		list = append(list, got...)
		from = got[len(got)-1].Offset + 1
	}
	c.T.Fatal("the end is never reached")
	return nil
}

// CreateWithFormat makes a topic with keys and values in turn.
func (c *Client) CreateWithFormat(name string, keys ...string) {
	c.T.Helper()
	r := kmsg.NewPtrCreateTopicsRequest()
	rt := kmsg.NewCreateTopicsRequestTopic()
	rt.Topic, rt.NumPartitions, rt.ReplicationFactor = name, 1, 1
	for i := 0; i < len(keys); i += 2 {
		k := kmsg.NewCreateTopicsRequestTopicConfig()
		k.Name, k.Value = keys[i], &keys[i+1]
		rt.Configs = append(rt.Configs, k)
	}
	r.Topics = append(r.Topics, rt)
	if resp := Do[*kmsg.CreateTopicsResponse](c, 4, r); resp.Topics[0].ErrorCode != 0 {
		c.T.Fatalf("creating %s: error %d", name, resp.Topics[0].ErrorCode)
	}
}
