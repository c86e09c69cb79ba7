package assignor

import (
	"encoding/binary"
	"slices"
	"strings"
	"unicode/utf16"

	"github.com/zeebo/xxh3"
)

// Topic is what a group knows of a topic.
type Topic struct {
	ID         [16]byte
	Name       string
	Partitions int32
	// Racks has the racks of each partition's replicas, in any order. It may be nil if no broker has a rack.
	Racks [][]string
}

// MetadataHash returns the hash that a group stores to notice changes of its topics, or 0 if there are none. It is the
// same as Kafka's, so that a group does not rebalance when its directory moves between the two.
func MetadataHash(topics []*Topic) int64 {
	if len(topics) == 0 {
		return 0
	}
	byName := slices.SortedFunc(slices.Values(topics), func(a, b *Topic) int { return strings.Compare(a.Name, b.Name) })
	var hashes, input []byte
	for _, t := range byName {
		input = t.appendHashInput(input[:0])
		hashes = binary.LittleEndian.AppendUint64(hashes, xxh3.Hash(input))
	}
	return int64(xxh3.Hash(hashes))
}

// appendHashInput appends the bytes that Kafka hashes for a topic. Its hash library writes numbers little-endian.
func (t *Topic) appendHashInput(b []byte) []byte {
	const hashVersion = 0
	b = append(b, hashVersion)
	b = binary.LittleEndian.AppendUint64(b, binary.BigEndian.Uint64(t.ID[:8]))
	b = binary.LittleEndian.AppendUint64(b, binary.BigEndian.Uint64(t.ID[8:]))
	b = appendJavaString(b, utf16.Encode([]rune(t.Name)))
	b = binary.LittleEndian.AppendUint32(b, uint32(t.Partitions))
	for p := range int(t.Partitions) {
		b = binary.LittleEndian.AppendUint32(b, uint32(p))
		if p >= len(t.Racks) {
			continue
		}
		for _, rack := range slices.Sorted(slices.Values(t.Racks[p])) {
			chars := utf16.Encode([]rune(rack))
			b = appendJavaString(binary.LittleEndian.AppendUint32(b, uint32(len(chars))), chars)
		}
	}
	return b
}

func appendJavaString(b []byte, chars []uint16) []byte {
	for _, c := range chars {
		b = binary.LittleEndian.AppendUint16(b, c)
	}
	return binary.LittleEndian.AppendUint32(b, uint32(len(chars)))
}
