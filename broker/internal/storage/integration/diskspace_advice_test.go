package integration_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/internal/storage/diskspace"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/testkit/waittest"
)

// The delays outlast the test, and all records are in the active segment.
func TestRemovingRecordsFreesEveryFullDisk(t *testing.T) {
	for name, remove := range map[string]func(testing.TB, *kadm.Client) (any, error){
		"trim": func(t testing.TB, admin *kadm.Client) (any, error) {
			return admin.DeleteRecords(t.Context(), kadm.Offsets{"a": {0: {At: -1}}})
		},
		"delete": func(t testing.TB, admin *kadm.Client) (any, error) { return admin.DeleteTopic(t.Context(), "a") },
		"retention": func(t testing.TB, admin *kadm.Client) (any, error) {
			return admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "retention.ms", Value: new("1000")}}, "a")
		},
	} {
		brokertest.Subtest(t, name, func(t testing.TB) {
			disk := newDisk()
			c := brokertest.NewCluster(t, 3, "log.segment.delete.delay.ms", "3600000", "log.retention.check.interval.ms", "3600000")
			for id := range int32(3) {
				c.Configs[id].FS = disk
			}
			c.StartAll().CreateTopic("a", []int32{0, 1, 2})
			leader := c.WaitForISR("a", 0, 0, 1, 2)
			write(leader.Dial(), "a", []time.Duration{1, 1, 1, 1, 1}...)
			isFull := func(id int32) bool {
				return brokertest.Part[*diskspace.Guard](c.Brokers[id]).Stopped(c.Dirs[id]) != nil
			}
			for id := range int32(3) {
				disk.fill(c.Dirs[id], 975)
				brokertest.Must(t, waittest.Equal(isFull(id), true))
			}
			_, err := remove(t, kadm.NewClient(brokertest.NewClient(t, kgo.SeedBrokers(leader.Addr()))))
			brokertest.Must(t, err)
			waittest.For(t, func() bool { return !isFull(0) && !isFull(1) && !isFull(2) })
		})
	}
}

func TestProducersAreToldWhatFreesTheDisk(t *testing.T) {
	for name, c := range map[string]struct {
		config, want string
	}{
		"one segment":   {"segment.bytes=10485760", "retention.bytes frees nothing"},
		"many segments": {"segment.ms=1", "lower its retention.ms or retention.bytes"},
		"compacted":     {"cleanup.policy=compact", "neither a trim nor retention"},
	} {
		t.Run(name, func(t *testing.T) {
			f := start(t)
			client := f.Dial()
			client.CreateTopic("a", 1)
			key, value, _ := strings.Cut(c.config, "=")
			client.MustAlter(kafkatest.TopicResource, "a", kafkatest.Set(key, value))
			write(client, "a", 7, 6, 5, 4, 3, 2, 1)
			f.fill(975)
			if got := wantRejected(client, "a"); !strings.Contains(got, c.want) {
				t.Errorf("the producer is not told %q: %s", c.want, got)
			}
		})
	}
}
