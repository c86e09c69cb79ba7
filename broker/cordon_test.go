package broker

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/kafkatest"
	"gregor/log/batch"
)

// The error codes are those of Apache Kafka 4.4.
func TestCordonedDirectories(t *testing.T) {
	t.Chdir(t.TempDir())
	c := startBroker(t, "a,b", "cordoned.log.dirs", "a").dial()
	cordon := func(dirs string) {
		t.Helper()
		if got := c.IncrementalAlter(kmsg.ConfigResourceTypeBroker, "0", false, kafkatest.Set("cordoned.log.dirs", dirs)); got[0] != '0' {
			t.Fatal(got)
		}
	}
	c.CreateTopic("t", 2)
	dirs := kafkatest.Do[*kmsg.DescribeLogDirsResponse](c, 5, kafkatest.DescribeLogDirsRequest("")).Dirs
	if !dirs[0].IsCordoned || len(dirs[0].Topics) > 0 || dirs[1].IsCordoned {
		t.Errorf("directories: %+v", dirs)
	}
	if got := alteredDirs(c, 2, alterLogDirs(absolute("a"), "t", 0)); got != "t-0 39 " {
		t.Errorf("move to a cordoned directory: %s", got)
	}

	cordon("*")
	manual := kafkatest.NewTopic("v", -1, -1)
	manual.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{0}}}
	auto := &kmsg.MetadataRequest{AllowAutoTopicCreation: true, Topics: []kmsg.MetadataRequestTopic{{Topic: &manual.Topic}}}
	got := [...]int16{
		kafkatest.Do[*kmsg.CreateTopicsResponse](c, 7, kafkatest.CreateTopicsRequest(kafkatest.NewTopic("u", 1, 1))).Topics[0].ErrorCode,
		kafkatest.Do[*kmsg.CreateTopicsResponse](c, 7, kafkatest.CreateTopicsRequest(manual)).Topics[0].ErrorCode,
		kafkatest.Do[*kmsg.CreatePartitionsResponse](c, 3, kafkatest.CreatePartitionsRequest("t", 3)).Topics[0].ErrorCode,
		kafkatest.Do[*kmsg.CreatePartitionsResponse](c, 3, kafkatest.CreatePartitionsRequest("t", 3, []int32{0})).Topics[0].ErrorCode,
		kafkatest.Do[*kmsg.MetadataResponse](c, 9, auto).Topics[0].ErrorCode,
	}
	if want := [...]int16{38, 39, 38, 39, 3}; got != want {
		t.Errorf("all cordoned: error codes %v, want %v", got, want)
	}

	cordon("b")
	c.CreateTopic("u", 4)
	if got := c.LogDirs(5, kafkatest.DescribeLogDirsRequest("u", 0, 1, 2, 3)); !strings.HasSuffix(got, "; b 0") {
		t.Errorf("after the cordon changed: %s", got)
	}
	if got := alteredDirs(c, 2, alterLogDirs(absolute("a"), "t", 0)); got != "t-0 0 " {
		t.Errorf("move out of a cordoned directory: %s", got)
	}
}

func TestThrottledMoveBetweenDirectories(t *testing.T) {
	const key = "replica.alter.log.dirs.io.max.bytes.per.second"
	t.Chdir(t.TempDir())
	c := startBroker(t, "a,b").dial()
	c.CreateTopic("t", 1)
	c.IncrementalAlter(kmsg.ConfigResourceTypeBroker, "0", false, kafkatest.Set(key, "1"))
	records := kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", strings.Repeat("v", 10_000), kafkatest.NowMillis()))
	for range 10 {
		c.Produce("t", 0, records)
		alteredDirs(c, 2, alterLogDirs(absolute("b"), "t", 0))
	}
	if got := c.LogDirs(5, kafkatest.DescribeLogDirsRequest("")); !strings.HasSuffix(got, "b 0 t-0:0:10:true") {
		t.Fatalf("at one byte a second: %s", got)
	}
}
