package groupview

import (
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"

	"github.com/twmb/franz-go/pkg/kbin"

	"gregor/broker/internal/operate/inspect/adminrelay"
	"gregor/internal/admin"
)

// A plan travels to the user and back as a token, so any broker can apply it and none has to remember it. The token
// grants nothing: it is applied with the rights of whoever sends it.
//
// In base64, it has a checksum, whether the group is a share group, and the moves. A move is its topic (empty for that
// of the move before), its partition, and its old and new offset. The checksum also covers the group id. It catches a
// token that was cut short or meant for another group.

func encodePlan(id string, share bool, moves []admin.OffsetMove) string {
	b := kbin.AppendBool(make([]byte, crc32.Size), share)
	for i, m := range moves {
		topic, old := m.Topic, int64(noOffset)
		if i > 0 && moves[i-1].Topic == topic {
			topic = ""
		}
		if m.Old != nil {
			old = *m.Old
		}
		b = kbin.AppendVarint(kbin.AppendCompactString(b, topic), m.Partition)
		b = kbin.AppendVarlong(kbin.AppendVarlong(b, old), m.New)
	}
	binary.BigEndian.PutUint32(b, planChecksum(id, b[crc32.Size:]))
	return base64.RawURLEncoding.EncodeToString(b)
}

// decodePlan returns the moves of one change in ascending order, with only their partitions and offsets set.
func decodePlan(id, token string) (share bool, moves []admin.OffsetMove, ok bool) {
	b, err := base64.RawURLEncoding.DecodeString(token)
	r := kbin.Reader{Src: b}
	if sum := r.Uint32(); err != nil || sum != planChecksum(id, r.Src) {
		return false, nil, false
	}
	share = r.Bool()
	var last admin.OffsetMove
	for len(r.Src) > 0 {
		m := admin.OffsetMove{Topic: r.CompactString(), Partition: r.Varint(), Old: known(r.Varlong()), New: r.Varlong()}
		if m.Topic == "" {
			m.Topic = last.Topic
		}
		ascending := m.Topic > last.Topic || m.Topic == last.Topic && m.Partition > last.Partition
		if !r.Ok() || !ascending || m.Topic == "" || m.Partition < 0 || m.New < 0 || len(moves) == adminrelay.MaxPartitions {
			return false, nil, false
		}
		last, moves = m, append(moves, m)
	}
	return share, moves, len(moves) > 0
}

func planChecksum(id string, body []byte) uint32 {
	return crc32.Update(crc32.ChecksumIEEE([]byte(id)), crc32.IEEETable, body)
}
