package integration_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/core/metanode"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

// moveTo asks to move partition t-0 to a log directory and returns the error code.
func moveTo(c *kafkatest.Client, dir string) int16 {
	c.T.Helper()
	dir, err := filepath.Abs(dir)
	if err != nil {
		c.T.Fatal(err)
	}
	topics := []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: "t", Partitions: []int32{0}}}
	r := &kmsg.AlterReplicaLogDirsRequest{Dirs: []kmsg.AlterReplicaLogDirsRequestDir{{Dir: dir, Topics: topics}}}
	return kafkatest.Do[*kmsg.AlterReplicaLogDirsResponse](c, 2, r).Topics[0].Partitions[0].ErrorCode
}

// The error codes are those of Apache Kafka 4.4.
func TestCordonedDirectories(t *testing.T) {
	t.Chdir(t.TempDir())
	c := brokertest.Start(t, "a,b", "cordoned.log.dirs", "a").Dial()
	cordon := func(dirs string) {
		t.Helper()
		got := c.IncrementalAlter(kmsg.ConfigResourceTypeBroker, "0", false, kafkatest.Set("cordoned.log.dirs", dirs))
		if got[0] != '0' {
			t.Fatal(got)
		}
	}
	c.CreateTopic("t", 2)
	dirs := kafkatest.Do[*kmsg.DescribeLogDirsResponse](c, 5, kafkatest.DescribeLogDirsRequest("")).Dirs
	if !dirs[0].IsCordoned || len(dirs[0].Topics) > 0 || dirs[1].IsCordoned {
		t.Errorf("directories: %+v", dirs)
	}
	if got := moveTo(c, "a"); got != 39 {
		t.Errorf("move to a cordoned directory: error %d", got)
	}

	cordon("*")
	manual := kafkatest.NewTopic("v", -1, -1)
	manual.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{0}}}
	auto := &kmsg.MetadataRequest{AllowAutoTopicCreation: true,
		Topics: []kmsg.MetadataRequestTopic{{Topic: &manual.Topic}}}
	got := [...]int16{
		kafkatest.Do[*kmsg.CreateTopicsResponse](c, 7,
			kafkatest.CreateTopicsRequest(kafkatest.NewTopic("u", 1, 1))).Topics[0].ErrorCode,
		kafkatest.Do[*kmsg.CreateTopicsResponse](c, 7, kafkatest.CreateTopicsRequest(manual)).Topics[0].ErrorCode,
		kafkatest.Do[*kmsg.CreatePartitionsResponse](c, 3,
			kafkatest.CreatePartitionsRequest("t", 3)).Topics[0].ErrorCode,
		kafkatest.Do[*kmsg.CreatePartitionsResponse](c, 3,
			kafkatest.CreatePartitionsRequest("t", 3, []int32{0})).Topics[0].ErrorCode,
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
	if got := moveTo(c, "a"); got != 0 {
		t.Errorf("move out of a cordoned directory: error %d", got)
	}
}

func TestThrottledMoveBetweenDirectories(t *testing.T) {
	const key = "replica.alter.log.dirs.io.max.bytes.per.second"
	t.Chdir(t.TempDir())
	c := brokertest.Start(t, "a,b").Dial()
	c.CreateTopic("t", 1)
	c.IncrementalAlter(kmsg.ConfigResourceTypeBroker, "0", false, kafkatest.Set(key, "1"))
	records := kafkatest.Batch(t, batch.None,
		kafkatest.NewRecord("k", strings.Repeat("v", 10_000), kafkatest.NowMillis()))
	for range 10 {
		c.Produce("t", 0, records)
		moveTo(c, "b")
	}
	if got := c.LogDirs(5, kafkatest.DescribeLogDirsRequest("")); !strings.HasSuffix(got, "b 0 t-0:0:10:true") {
		t.Fatalf("at one byte a second: %s", got)
	}
}

func TestControllerAvoidsAnotherBrokerThatIsCordoned(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		cluster := brokertest.NewCluster(t, 2).OnZooKeeper().StartAll()
		b := cluster.Controller()
		c, other := b.Dial(), cluster.Brokers[1].Dial()
		create := func(topic kmsg.CreateTopicsRequestTopic) int16 {
			r := kafkatest.CreateTopicsRequest(topic)
			r.ValidateOnly = true
			return kafkatest.Do[*kmsg.CreateTopicsResponse](c, 7, r).Topics[0].ErrorCode
		}
		manual := kafkatest.NewTopic("manual", -1, -1)
		manual.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{0, 1}}}

		other.IncrementalAlter(kmsg.ConfigResourceTypeBroker, "1", false, kafkatest.Set("cordoned.log.dirs", "*"))
		waittest.For(t, func() bool { return create(manual) == kerr.InvalidReplicaAssignment.Code })
		kafkatest.WantCode(t, "two replicas", create(kafkatest.NewTopic("t", 1, 2)), kerr.InvalidReplicationFactor)
		kafkatest.Do[*kmsg.CreateTopicsResponse](c, 7, kafkatest.CreateTopicsRequest(kafkatest.NewTopic("t", 4, 1)))
		r := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("t")}}}
		var replicas []int32
		for _, p := range kafkatest.Do[*kmsg.MetadataResponse](c, 9, r).Topics[0].Partitions {
			replicas = append(replicas, p.Replicas...)
		}
		if !slices.Equal(replicas, []int32{0, 0, 0, 0}) {
			t.Errorf("the replicas are on brokers %v", replicas)
		}

		other.IncrementalAlter(kmsg.ConfigResourceTypeBroker, "1", false, kafkatest.Set("cordoned.log.dirs", ""))
		waittest.For(t, func() bool { return create(manual) == 0 })

		cluster.Brokers[1].Stop()
		brokertest.Must(t, metanode.SetCordoned(t.Context(), b.Tree(), 1, true))
		b.Change(brokertest.UnreachableBroker(1))
		if code := create(manual); code != 0 {
			t.Errorf("after a rollback to a broker that cannot lift its cordon: error %d", code)
		}
	})
}
