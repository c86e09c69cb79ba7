//go:build unix

package integration_test

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/batch"
)

// limitFiles lowers the limit of open files until the test ends.
func limitFiles(t testing.TB) {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: 128, Max: limit.Max}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit) })
}

// A fetch of more partitions than there are files gets all small record sets, and some of the large ones.
func TestFetchOfMorePartitionsThanFiles(t *testing.T) {
	const partitions = 150
	limitFiles(t)
	c := brokertest.Start(t, t.TempDir()).Dial()
	for topic, padding := range map[string]string{"small": "", "large": strings.Repeat("x", 17<<10)} {
		c.CreateTopic(topic, partitions)
		r := kafkatest.FetchRequest(topic, 0, 0, kafkatest.LongWait)
		r.SetVersion(12)
		r.MaxBytes, r.IsolationLevel, r.Topics[0].Partitions = 50<<20, 1, nil
		for p := range int32(partitions) {
			record := kafkatest.NewRecord("k", fmt.Sprint(padding, p), kafkatest.NowMillis())
			if got := c.Produce(topic, p, kafkatest.Batch(t, batch.None, record)); got.ErrorCode != 0 {
				t.Fatalf("%s-%d: error %d", topic, p, got.ErrorCode)
			}
			r.Topics[0].Partitions = append(r.Topics[0].Partitions, *requested(kafkatest.FetchRequest(topic, p, 0, 0)))
		}
		c.Send(r)
		served := 0
		for _, p := range c.Receive(r, c.CorrelationID).(*kmsg.FetchResponse).Topics[0].Partitions {
			values, want := kafkatest.Values(t, p.RecordBatches, 0), []string{fmt.Sprint(padding, p.Partition)}
			if p.ErrorCode != 0 || p.HighWatermark != 1 || len(values) > 0 && !slices.Equal(values, want) {
				t.Fatalf("%s-%d: error %d, %d records below %d", topic, p.Partition, p.ErrorCode, len(values),
					p.HighWatermark)
			}
			served += len(values)
		}
		if all := served == partitions; served == 0 || all != (padding == "") {
			t.Errorf("%s: %d of %d partitions have records", topic, served, partitions)
		}
	}
}
