package kafkatest

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/log/batch"
)

// The special timestamps of ListOffsets.
const (
	TimeLatest = -1 - iota
	TimeEarliest
	TimeMax
	TimeEarliestLocal
	TimeLatestTiered
	TimePendingUpload
)

// LongWait is longer than any test takes. A fetch that waits this long was not woken.
const LongWait = 25 * time.Second

// OldTime is a fixed record timestamp in the past.
const OldTime = 1_700_000_000_000

// OffsetAt looks up a timestamp in partition 0, and formats the result as ListOffset does.
func (c *Client) OffsetAt(topic string, timestamp int64) string {
	c.T.Helper()
	return c.ListOffset(11, ListOffsetsRequest(topic, timestamp, 0))
}

// SetTopicConfig sets one key of a topic and returns the error code.
func (c *Client) SetTopicConfig(topic, key, value string) int16 {
	c.T.Helper()
	r := IncrementalAlterRequest(TopicResource, topic, Set(key, value))
	return Do[*kmsg.IncrementalAlterConfigsResponse](c, 1, r).Resources[0].ErrorCode
}

// StoredEntries lists magic and codec of the entries of a partition.
func (c *Client) StoredEntries(topic string) (list []batch.Entry) {
	c.T.Helper()
	set := c.Fetch(topic, 0, 0, 0).RecordBatches
	for len(set) > 0 {
		if err := batch.Verify(set); err != nil {
			c.T.Fatal(err)
		}
		e, err := batch.ReadEntry(set)
		if err != nil {
			c.T.Fatal(err)
		}
		list = append(list, e)
		set = set[e.Size:]
	}
	return list
}

// CreateAgedTopic makes a topic with five segments of a batch each, a day old.
func (c *Client) CreateAgedTopic(topic string, config ...string) {
	c.T.Helper()
	c.CreateTopic(topic, 1, append([]string{"segment.bytes", "100"}, config...)...)
	for i := range 5 {
		r := NewRecord("k", fmt.Sprint("v", i), time.Now().Add(-24*time.Hour).UnixMilli())
		if got := c.Produce(topic, 0, Batch(c.T, batch.None, r)); got.ErrorCode != 0 {
			c.T.Fatalf("error %d", got.ErrorCode)
		}
	}
}
