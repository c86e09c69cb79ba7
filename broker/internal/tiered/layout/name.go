package layout

import (
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"
)

// idLength is the length of a UUID as Kafka prints it.
const idLength = 22

// Name identifies the objects of one copy of a segment.
type Name struct {
	Topic       string
	TopicID     [16]byte
	Partition   int32
	StartOffset int64
	ID          [16]byte
}

// TopicPrefix is what the keys of a topic start with.
func TopicPrefix(topic string, id [16]byte) string { return topic + "-" + formatID(id) + "/" }

// PartitionPrefix is what the keys of the segment's partition start with.
func (n Name) PartitionPrefix() string {
	return TopicPrefix(n.Topic, n.TopicID) + strconv.Itoa(int(n.Partition)) + "/"
}

// String returns the keys without their suffixes.
func (n Name) String() string {
	return fmt.Sprintf("%s%020d-%s", n.PartitionPrefix(), n.StartOffset, formatID(n.ID))
}

// Log is the key of the record batches.
func (n Name) Log() string { return n.String() + ".log" }

// Indexes is the key of the indexes.
func (n Name) Indexes() string { return n.String() + ".indexes" }

// Manifest is the key of the manifest.
func (n Name) Manifest() string { return n.String() + ".rsm-manifest" }

// Keys returns all three keys in the order for deleting, so that a manifest never outlives what it describes.
func (n Name) Keys() []string { return []string{n.Manifest(), n.Indexes(), n.Log()} }

// ParseKey returns the segment that an object belongs to. It reports false for any other key.
func ParseKey(key string) (Name, bool) {
	parts := strings.SplitN(key, "/", 4)
	if len(parts) != 3 || len(parts[0]) < idLength+2 {
		return Name{}, false
	}
	file, _, _ := strings.Cut(parts[2], ".")
	offset, id, _ := strings.Cut(file, "-")
	cut := len(parts[0]) - idLength
	// A part that does not parse is printed differently, which the comparison below finds.
	partition, _ := strconv.ParseUint(parts[1], 10, 31)
	start, _ := strconv.ParseUint(offset, 10, 63)
	n := Name{parts[0][:cut-1], parseID(parts[0][cut:]), int32(partition), int64(start), parseID(id)}
	return n, key == n.Log() || key == n.Indexes() || key == n.Manifest()
}

func formatID(id [16]byte) string { return base64.RawURLEncoding.EncodeToString(id[:]) }

// parseID returns the zero id for invalid text.
func parseID(text string) [16]byte {
	if id, err := base64.RawURLEncoding.DecodeString(text); err == nil && len(id) == 16 {
		return [16]byte(id)
	}
	return [16]byte{}
}
