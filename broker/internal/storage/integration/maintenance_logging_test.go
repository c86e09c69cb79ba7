package integration_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
)

func TestDeletionsAreLogged(t *testing.T) {
	var lines kafkatest.LogBuffer
	b := brokertest.New(t, broker.Config{Logger: slog.New(slog.NewTextHandler(&lines, nil))}, t.TempDir()).MustStart()
	c := b.Dial()
	for _, topic := range []string{"old", "large", "trimmed", "kept"} {
		c.CreateAgedTopic(topic)
	}
	segment := b.Topic("old").Partition(0).Log.Size() / 5
	c.SetTopicConfig("old", "retention.ms", "1000")
	c.SetTopicConfig("large", "retention.bytes", fmt.Sprint(2*segment))
	for range 2 { // the second request changes nothing
		kafkatest.Do[*kmsg.DeleteRecordsResponse](c, 2, kafkatest.DeleteRecordsRequest("trimmed", 0, 2))
	}
	waittest.For(t, func() bool { return strings.Count(lines.String(), "segments deleted") == 3 })
	for _, want := range []string{
		fmt.Sprintf("topic=old partition=0 reason=retention.ms segments=5 bytes=%d log_start_offset=5", 5*segment),
		fmt.Sprintf("topic=large partition=0 reason=retention.bytes segments=3 bytes=%d ", 3*segment),
		fmt.Sprintf("topic=trimmed partition=0 reason=log-start-offset segments=2 bytes=%d ", 2*segment),
		"topic=trimmed partition=0 from_offset=0 log_start_offset=2 by.principal=User:ANONYMOUS by.client=test",
		"records deleted",
	} {
		if n := strings.Count(lines.String(), want); n != 1 {
			t.Errorf("%d lines with %q in\n%s", n, want, lines.String())
		}
	}
}
