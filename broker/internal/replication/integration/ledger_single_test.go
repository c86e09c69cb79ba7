package integration_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/storage/maintenance"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/meta"
	"gregor/internal/testkit/waittest"
	"gregor/log/batch"
)

// startOnOldMetadata returns a broker with the topic t, whose gregor-meta.db is from before change.
func startOnOldMetadata(t testing.TB, change func(*brokertest.Broker)) (_ *brokertest.Broker, dir string) {
	dir = t.TempDir()
	b := brokertest.Start(t, dir)
	b.Dial().CreateTopic("t", 1)
	b.Kill()
	file := filepath.Join(dir, meta.FileName)
	backup, err := os.ReadFile(file)
	brokertest.Must(t, err)
	b = brokertest.Start(t, dir)
	change(b)
	b.Stop()
	brokertest.Must(t, os.WriteFile(file, backup, 0o600))
	return brokertest.Start(t, dir), dir
}

func TestMetadataFromBeforeARaisedRetention(t *testing.T) {
	for _, c := range []struct {
		kind               kmsg.ConfigResourceType
		name, key, command string
	}{
		{kmsg.ConfigResourceTypeTopic, "t", "retention.ms", "gregor topic alter t -c retention.ms=-1"},
		{kmsg.ConfigResourceTypeBroker, "", "log.retention.ms", "gregor config set log.retention.ms=-1"},
	} {
		brokertest.Subtest(t, c.key, func(t testing.TB) {
			set := func(b *brokertest.Broker, value string) {
				b.Dial().IncrementalAlter(c.kind, c.name, false, kafkatest.Set(c.key, value))
			}
			b, dir := startOnOldMetadata(t, func(b *brokertest.Broker) {
				set(b, "-1")
				lastYear := time.Now().AddDate(-1, 0, 0).UnixMilli()
				b.Dial().Produce("t", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("key", "old", lastYear)))
			})
			set(b, "1000") // the version catches up
			b.Stop()
			b = brokertest.Start(t, dir)
			wantProblem(t, b, "retention_held", c.command)
			forecast, err := brokertest.Part[*maintenance.Manager](b).Forecast(t.Context(), b.Partition("t", 0))
			if err != nil || !forecast.Paused {
				t.Fatalf("retention is not paused: %v", err)
			}

			set(b, "-1")
			wantHealthy(t, b)
			wantValues(t, b, "t", "old")
			set(b, "1000")
			waittest.Until(t, func() error { return waittest.Equal(b.Partition("t", 0).Log.StartOffset(), 1) })
		})
	}
}

func TestMetadataFromBeforeAPartition(t *testing.T) {
	for name, change := range map[string]func(testing.TB, *brokertest.Broker){
		"new-0": func(t testing.TB, b *brokertest.Broker) {
			b.Dial().CreateTopic("new", 1)
			produceValue(t, b, "new", 0, "kept")
		},
		"t-0": func(t testing.TB, b *brokertest.Broker) {
			b.DeleteTopic("t")
			b.Dial().CreateTopic("t", 1)
			produceValue(t, b, "t", 0, "kept")
		},
		"t-1": func(t testing.TB, b *brokertest.Broker) {
			kafkatest.Do[*kmsg.CreatePartitionsResponse](b.Dial(), 3, kafkatest.CreatePartitionsRequest("t", 2))
			produceValue(t, b, "t", 1, "kept")
		},
	} {
		brokertest.Subtest(t, name, func(t testing.TB) {
			b, dir := startOnOldMetadata(t, func(b *brokertest.Broker) { change(t, b) })
			kept := filepath.Join(dir, name)
			if name == "t-1" {
				kept = strayOf(t, dir, name) // it has the id of t, and would be deleted with it
			} else {
				b.DeleteTopic("t")
			}
			wantProblem(t, b, kept)
			if name != "t-1" && !b.Replicas().Catalog().MayLackTopics() {
				t.Error("the coordinators would drop the state of the topic")
			}

			b.Dial().CreateTopic("recovered", 1, "retention.ms", "-1")
			b.Stop()
			moveIn(t, kept)
			b = brokertest.Start(t, dir)
			wantValues(t, b, "recovered", "kept")
			wantHealthy(t, b)
		})
	}
}

func TestOldMetadataRepeatsNoProducerIDOrEpoch(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		produceAsNew := func(b *brokertest.Broker, value string) {
			id := kafkatest.Do[*kmsg.InitProducerIDResponse](b.Dial(), 4, kafkatest.InitProducerIDRequest(nil, -1, -1)).ProducerID
			record := kafkatest.NewRecord("key", value, kafkatest.NowMillis())
			b.Dial().Produce("t", 0, kafkatest.ProducerBatch(t, batch.None, id, 0, 0, record))
		}
		b, _ := startOnOldMetadata(t, func(b *brokertest.Broker) { produceAsNew(b, "first") })
		produceAsNew(b, "second")
		wantValues(t, b, "t", "first", "second")
		if stored := b.Dial().StoredEntries("t"); stored[1].LeaderEpoch <= stored[0].LeaderEpoch {
			t.Errorf("leader epoch %d follows %d", stored[1].LeaderEpoch, stored[0].LeaderEpoch)
		}
		wantHealthy(t, b)
	})
}

func TestForgottenTopicIsCreatedAgain(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b, dir := startOnOldMetadata(t, func(b *brokertest.Broker) {
			b.Dial().CreateTopic("new", 1)
			produceValue(t, b, "new", 0, "kept")
		})
		autoCreate(t, b, "new")
		wantProblem(t, b, "unserved_logs", filepath.Join(dir, "new-0"))
		b.Stop()
		wantProblem(t, brokertest.Start(t, dir), "unserved_logs", filepath.Join(dir, "new-0"))
	})
}

func autoCreate(t testing.TB, b *brokertest.Broker, topic string) {
	req := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}, AllowAutoTopicCreation: true}
	kafkatest.Do[*kmsg.MetadataResponse](b.Dial(), 9, req)
	waittest.For(t, func() bool { return b.Replicas().Catalog().ByName(topic) != nil })
}
