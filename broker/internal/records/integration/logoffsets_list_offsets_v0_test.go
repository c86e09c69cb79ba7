package integration_test

import (
	"fmt"
	"math"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/batch"
)

// The starts of segments, newest first, after the log end offset, cut to the number that was asked for.
func TestListOffsetsV0(t *testing.T) {
	b := brokertest.Start(t, t.TempDir(), "log.segment.bytes", "1048576")
	c := b.Dial()
	c.CreateTopic("a", 1)
	c.CreateTopic("empty", 1)
	for range 12 { // two batches of 400 kB fit a segment
		c.Produce("a", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", string(make([]byte, 400_000)), kafkatest.NowMillis())))
	}
	listed := func(topic string, timestamp int64, most int32) string {
		t.Helper()
		r := kafkatest.ListOffsetsRequest(topic, timestamp, 0)
		r.Topics[0].Partitions[0].MaxNumOffsets = most
		got := kafkatest.Do[*kmsg.ListOffsetsResponse](c, 0, r).Topics[0].Partitions[0]
		if got.ErrorCode != 0 {
			return kerr.ErrorForCode(got.ErrorCode).Error()[:20]
		}
		return fmt.Sprint(got.OldStyleOffsets)
	}
	for _, tc := range []struct {
		topic     string
		timestamp int64
		most      int32
		want      string
	}{
		{"a", kafkatest.TimeLatest, 1, "[12]"},
		{"a", kafkatest.TimeLatest, 3, "[12 10 8]"},
		{"a", kafkatest.TimeLatest, 100, "[12 10 8 6 4 2 0]"},
		{"a", kafkatest.TimeLatest, math.MaxInt32, "[12 10 8 6 4 2 0]"},
		{"a", kafkatest.TimeLatest, 0, "[]"},
		{"a", kafkatest.TimeLatest, -1, "[]"},
		{"a", kafkatest.TimeEarliest, 1, "[0]"},
		{"a", kafkatest.TimeEarliest, 5, "[0]"},
		{"a", kafkatest.TimeEarliest, 0, "[]"},
		{"a", 0, 5, "[]"},
		{"a", math.MaxInt64, 2, "[12 10]"},
		{"a", kafkatest.NowMillis() + 3600_000, 2, "[12 10]"},
		{"a", kafkatest.NowMillis() - 3600_000, 2, "[]"},
		{"empty", kafkatest.TimeLatest, 10, "[0]"},
		{"empty", kafkatest.TimeEarliest, 10, "[0]"},
		{"absent", kafkatest.TimeLatest, 10, kerr.UnknownTopicOrPartition.Error()[:20]},
	} {
		if got := listed(tc.topic, tc.timestamp, tc.most); got != tc.want {
			t.Errorf("%s, timestamp %d, at most %d: %s, want %s", tc.topic, tc.timestamp, tc.most, got, tc.want)
		}
	}
	trimmed(t, b, 5)
	if got := listed("a", kafkatest.TimeLatest, 100); got != "[12 10 8 6 5]" {
		t.Errorf("after the start was moved: %s", got)
	}
	if got := listed("a", kafkatest.TimeEarliest, 100); got != "[5]" {
		t.Errorf("earliest after the start was moved: %s", got)
	}
}
