package integration_test

import (
	"fmt"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/vfs/faultfs"
)

// counts says which calls fail. A failed sync is final for its partition and has tests of its own.
func counts(o faultfs.Op) bool {
	switch o.Kind {
	case faultfs.Create, faultfs.MkdirAll, faultfs.Write, faultfs.Rename, faultfs.Remove, faultfs.RemoveAll, faultfs.Open, faultfs.Truncate:
		return true
	}
	return false
}

// Each call of the file system below a topic's creation fails once, in turn. Either the topic is there and works, or
// the answer says why not, nothing of it is left, and the same request works right after.
func TestCreateTopicsWithFaults(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, faults := brokertest.StartFaulty(t, t.TempDir(), "auto.create.topics.enable", "false")
		c := b.Dial()
		for n := 0; ; n++ {
			name := fmt.Sprint("t", n)
			remove := faults.Add(faultfs.Rule{After: n, Times: 1, Err: syscall.ENOSPC, Match: counts})
			faults.Record()
			got := kafkatest.Do[*kmsg.CreateTopicsResponse](c, 7, kafkatest.CreateTopicsRequest(kafkatest.NewTopic(name, 2, 1))).Topics[0]
			remove()
			made := 0
			for _, o := range faults.Transcript() {
				if counts(o) {
					made++
				}
			}
			switch got.ErrorCode {
			case 0:
			case kerr.KafkaStorageError.Code:
				if m := c.DescribeTopic(name); m.ErrorCode != kerr.UnknownTopicOrPartition.Code {
					t.Errorf("call %d: refused topic is described with error %d", n, m.ErrorCode)
				}
				got = kafkatest.Do[*kmsg.CreateTopicsResponse](c, 7, kafkatest.CreateTopicsRequest(kafkatest.NewTopic(name, 2, 1))).Topics[0]
				if got.ErrorCode != 0 {
					t.Errorf("call %d: creating again: %d %s", n, got.ErrorCode, kafkatest.Text(got.ErrorMessage))
				}
			default:
				t.Errorf("call %d: error %d %s", n, got.ErrorCode, kafkatest.Text(got.ErrorMessage))
			}
			for p := range int32(2) {
				if got := c.Produce(name, p, kafkatest.Batch(t, 0, kafkatest.NewRecord("k", "v", 1))); got.ErrorCode != 0 {
					t.Errorf("call %d: produce to partition %d: error %d", n, p, got.ErrorCode)
				}
			}
			if made <= n {
				t.Logf("%d calls", n)
				return
			}
		}
	})
}

// A directory that cannot be renamed keeps its name taken, and nothing else: the topic is gone for clients, other
// topics come and go, and the name is free when the directory is.
func TestDeleteTopicsWithFaults(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, faults := brokertest.StartFaulty(t, t.TempDir(), "auto.create.topics.enable", "false")
		c := b.Dial()
		for _, name := range []string{"stuck", "free"} {
			c.CreateTopic(name, 2)
		}
		heal := faults.Add(faultfs.Rule{Kind: faultfs.Rename, Path: "stuck-1", Err: syscall.EIO})
		for _, got := range kafkatest.Do[*kmsg.DeleteTopicsResponse](c, 6, kafkatest.DeleteTopicsRequest("stuck", "free")).Topics {
			if got.ErrorCode != 0 {
				t.Errorf("deleting %s: %d %s", kafkatest.Text(got.Topic), got.ErrorCode, kafkatest.Text(got.ErrorMessage))
			}
		}
		if got := listTopics(c); len(got) != 0 {
			t.Errorf("topics are %v", got)
		}
		c.CreateTopic("free", 2)
		got := kafkatest.Do[*kmsg.CreateTopicsResponse](c, 7, kafkatest.CreateTopicsRequest(kafkatest.NewTopic("stuck", 1, 1))).Topics[0]
		if got.ErrorCode != kerr.TopicAlreadyExists.Code {
			t.Errorf("creating it while a directory is left: error %d %s", got.ErrorCode, kafkatest.Text(got.ErrorMessage))
		}
		heal()
		c.CreateTopic("stuck", 2)
		for p := range int32(2) {
			if got := c.Produce("stuck", p, kafkatest.Batch(t, 0, kafkatest.NewRecord("k", "v", 1))); got.ErrorCode != 0 || got.BaseOffset != 0 {
				t.Errorf("produce to partition %d: error %d, offset %d", p, got.ErrorCode, got.BaseOffset)
			}
		}
	})
}

// Partitions whose directories could not be made are there when they can be, at the latest with the next request for
// the topic.
func TestCreatePartitionsWithFaults(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, faults := brokertest.StartFaulty(t, t.TempDir())
		c := b.Dial()
		c.CreateTopic("a", 1)
		full := faults.Add(faultfs.Rule{Kind: faultfs.MkdirAll, Path: "a-2", Err: syscall.ENOSPC})
		if got := kafkatest.Do[*kmsg.CreatePartitionsResponse](c, 3, kafkatest.CreatePartitionsRequest("a", 3)).Topics[0]; got.ErrorCode != kerr.KafkaStorageError.Code {
			t.Errorf("on a full disk: error %d %s", got.ErrorCode, kafkatest.Text(got.ErrorMessage))
		}
		if n := len(c.DescribeTopic("a").Partitions); n != 1 {
			t.Errorf("%d partitions are described, want the one that works", n)
		}
		full()
		if got := kafkatest.Do[*kmsg.CreatePartitionsResponse](c, 3, kafkatest.CreatePartitionsRequest("a", 4)).Topics[0]; got.ErrorCode != 0 {
			t.Errorf("with room again: error %d %s", got.ErrorCode, kafkatest.Text(got.ErrorMessage))
		}
		for p := range int32(4) {
			if got := c.Produce("a", p, kafkatest.Batch(t, 0, kafkatest.NewRecord("k", "v", 1))); got.ErrorCode != 0 {
				t.Errorf("produce to partition %d: error %d", p, got.ErrorCode)
			}
		}
	})
}
