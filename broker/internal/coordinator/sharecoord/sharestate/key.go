package sharestate

import (
	"encoding/base64"
	"fmt"
	"math"
	"strconv"
	"strings"
)

// Key names a share-partition.
type Key struct {
	Group     string
	TopicID   [16]byte
	Partition int32
}

// String returns the key as Kafka spells it for FindCoordinator, and hashes it: group:topicId:partition.
func (k Key) String() string {
	return k.Group + ":" + base64.RawURLEncoding.EncodeToString(k.TopicID[:]) + ":" + strconv.Itoa(int(k.Partition))
}

// ParseKey reads what String writes. The group id may contain colons.
func ParseKey(s string) (Key, error) {
	rest, partition := cutLast(s)
	group, topic := cutLast(rest)
	id, idErr := base64.RawURLEncoding.DecodeString(topic)
	n, numberErr := strconv.ParseInt(partition, 10, 32)
	if group == "" || idErr != nil || len(id) != len(Key{}.TopicID) || numberErr != nil {
		return Key{}, fmt.Errorf("key %.300q does not have the form group:topicId:partition", s)
	}
	return Key{Group: group, TopicID: [16]byte(id), Partition: int32(n)}, nil
}

func cutLast(s string) (before, after string) {
	i := strings.LastIndexByte(s, ':')
	return s[:max(i, 0)], s[i+1:]
}

// Check returns an error if no state can be stored under the key.
func (k Key) Check() error {
	switch {
	case k.Group == "" || len(k.Group) > math.MaxInt16:
		return fmt.Errorf("the group id has %d bytes, and must have 1 to %d", len(k.Group), math.MaxInt16)
	case k.Partition < 0:
		return fmt.Errorf("partition %d is negative", k.Partition)
	}
	return nil
}
