package integration_test

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/broker/internal/integrity/scrub"
	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/protocol"
	"gregor/internal/testkit/waittest"
	"gregor/log"
	"gregor/log/batch"
	"gregor/log/compact"
	"gregor/log/vfs"
	"gregor/log/vfs/faultfs"
)

func scrubStats(b *brokertest.Broker) scrub.Stats { return brokertest.Part[*scrub.Scrubber](b).Stats() }

func (c repairCluster) scrubbed(id int32) scrub.Stats { return scrubStats(c.Brokers[id]) }

// awaitCommitted waits until the followers too know that all is committed.
func (c repairCluster) awaitCommitted() {
	for _, id := range c.replicas {
		l := c.Brokers[id].Partition(topic, 0).Log
		waittest.Until(c.T, func() error { return waittest.Equal(l.HighWatermark(), l.EndOffset()) })
	}
}

func ask(client *kafkatest.Client, name, body string) *protocol.QuestionResponse {
	return kafkatest.Do[*protocol.QuestionResponse](client, 0, &protocol.QuestionRequest{Name: name, Body: []byte(body)})
}

// scrubNow does what gregor cluster scrub does.
func scrubNow(t testing.TB, b *brokertest.Broker, id string) (result struct {
	Done              bool
	Repaired, Damaged int
}) {
	client := b.Dial()
	for !result.Done {
		resp := ask(client, "scrub.check", `{"id": "`+id+`"}`)
		brokertest.Must(t, kerr.ErrorForCode(resp.ErrorCode), json.Unmarshal(resp.Body, &result))
	}
	return result
}

func problems(b *brokertest.Broker) string {
	return string(ask(b.Dial(), "brokers.problems", "{}").Body)
}

func TestConsumerThatFetchesAgainGetsRepairedRecords(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startCluster(t, 1, 2)
		c.awaitCommitted()
		intact, epoch := c.read(1), c.State(topic, 0).LeaderEpoch
		c.flip(1, "second")
		client := c.Brokers[1].Dial()
		waittest.For(t, func() bool { return bytes.Equal(client.Fetch(topic, 0, 0, 0).RecordBatches, intact) })
		waittest.For(t, func() bool { return strings.Contains(problems(c.Brokers[1]), "repaired_segment") })
		if state := c.State(topic, 0); state.LeaderEpoch != epoch || len(state.ISR) != 2 {
			t.Errorf("the repair has changed the state to %+v", state)
		}
	})
}

func TestReplicasDamagedInDifferentPlacesEndWhole(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startCluster(t, 0, 1, 2)
		c.produce("third")
		c.awaitCommitted()
		// Each batch is intact on one replica only.
		for id, values := range [][]string{{"first", "second"}, {"second", "third"}, {"first", "third"}} {
			for _, value := range values {
				c.flip(int32(id), value)
			}
		}
		for _, id := range c.replicas {
			if result := scrubNow(t, c.Brokers[id], "a"); result.Repaired == 0 || result.Damaged > 0 {
				t.Errorf("broker %d: %+v", id, result)
			}
		}
		c.wantRepaired("first", "second", "third")
	})
}

func TestSameDamageInAllReplicasIsReportedAndKept(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startCluster(t, 1, 2)
		c.awaitCommitted()
		intact := c.read(2)
		c.flip(1, "first")
		c.flip(2, "first")
		damaged := c.read(1)
		for _, id := range c.replicas {
			result := scrubNow(t, c.Brokers[id], "a")
			if result.Damaged != 1 || !bytes.Equal(c.read(id), damaged) ||
				!strings.Contains(problems(c.Brokers[id]), "offsets 0 to 0") {
				t.Errorf("broker %d: %+v, %s", id, result, problems(c.Brokers[id]))
			}
		}
		c.WaitForISR(topic, 0, 1, 2)
		refused := c.Brokers[1].Dial().Fetch(topic, 0, 0, 0)
		kafkatest.WantCode(t, "a consumer, while a copy may come", refused.ErrorCode, kerr.KafkaStorageError)

		// One restored copy is enough for all.
		brokertest.Must(t, os.WriteFile(c.segment(2), intact, 0o644))
		waittest.Until(t, func() error { return waittest.Equal(c.scrubbed(1).Damaged+c.scrubbed(2).Damaged, 0) })
		c.wantRepaired("first", "second")
	})
}

func TestDamageThatAwaitsRepairIsWithheld(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startCluster(t, 1, 2)
		c.awaitCommitted()
		c.flip(1, "first")
		c.flip(2, "first")
		for _, id := range c.replicas {
			scrubNow(t, c.Brokers[id], "a")
		}
		client := c.Brokers[1].Dial()
		fetch := func(version int16, r *kmsg.FetchRequest) kmsg.FetchResponseTopicPartition {
			return kafkatest.Do[*kmsg.FetchResponse](client, version, r).Topics[0].Partitions[0]
		}
		r := kafkatest.FetchRequest(topic, 0, 0, 0)
		kafkatest.WantCode(t, "kafka-go", fetch(10, r).ErrorCode, kerr.NotLeaderForPartition)

		// At an error, KafkaJS would discard the records of the other partitions.
		r.Topics = append(r.Topics, kafkatest.FetchRequest("other", 0, 0, 0).Topics...)
		if got := fetch(11, r); got.ErrorCode != 0 || len(got.RecordBatches) > 0 || got.HighWatermark <= 0 {
			t.Errorf("one of two partitions: error %d, %d bytes, end %d",
				got.ErrorCode, len(got.RecordBatches), got.HighWatermark)
		}
	})
}

// compactDifferentlyAndDamage leaves broker 1 with known damage that broker 2 cannot repair in place.
func (c repairCluster) compactDifferentlyAndDamage() {
	t := c.T
	c.produce(strings.Repeat("x", 1048400))
	c.produce(strings.Repeat("y", 1048400))
	c.awaitCommitted()
	other := c.Brokers[2].Partition(topic, 0).Log
	_, err := other.Clean(t.Context(), log.CleanOptions{
		Bound: other.EndOffset(), Index: compact.Limits{Bytes: 1 << 16, Load: 0.9}, BufferBytes: 1 << 16,
	})
	brokertest.Must(t, err)
	c.flip(1, "first")
	if result := scrubNow(t, c.Brokers[1], "a"); result.Damaged != 1 {
		t.Fatalf("%+v", result)
	}
}

func TestDamagedLeaderThatIsCompactedDifferentlyHandsOverAndIsRebuilt(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startClusterWith(t, []int32{1, 2}, "cleanup.policy", "compact", "segment.bytes", "1048576",
			"min.compaction.lag.ms", "3600000") // only the test compacts
		damaged := c.Brokers[1].Partition(topic, 0).Log
		c.compactDifferentlyAndDamage()
		waittest.For(t, func() bool {
			if state := c.State(topic, 0); damaged.NeedsRebuild() && state.Leader == 2 && slices.Contains(state.ISR, 1) {
				t.Fatal("the replica is back in the ISR before it has been copied")
			}
			return c.scrubbed(1).Repairs == 1
		})
		c.WaitForISR(topic, 0, 1, 2)
		result := scrubNow(t, c.Brokers[1], "b")
		if result.Damaged > 0 || c.State(topic, 0).Leader != 2 || c.setAside(1) > 0 {
			t.Fatalf("%+v, state %+v", result, c.State(topic, 0))
		}
		c.wantRepaired(strings.Repeat("x", 1048400), strings.Repeat("y", 1048400))
	})
}

func TestDamagedReplicaThatMinISRHoldsBackNamesTheSetting(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		c := startClusterWith(t, []int32{1, 2}, "cleanup.policy", "compact", "segment.bytes", "1048576",
			"min.compaction.lag.ms", "3600000", "min.insync.replicas", "2")
		c.compactDifferentlyAndDamage()
		const advice = "gregor topic alter " + topic + " -c min.insync.replicas=1"
		if got := problems(c.Brokers[1]); !strings.Contains(got, advice) {
			t.Fatalf("the problems lack %q: %s", advice, got)
		}
		kafkatest.WantCode(t, "altering", c.Brokers[0].Dial().SetTopicConfig(topic, "min.insync.replicas", "1"), nil)
		waittest.For(t, func() bool { return c.scrubbed(1).Repairs == 1 })
	})
}

func TestUnreadableSegmentIsNotCalledDamaged(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		disk, logs := faultfs.New(vfs.OS()), new(kafkatest.LogBuffer)
		config := broker.Config{FS: disk, Logger: slog.New(slog.NewTextHandler(logs, nil))}
		b := brokertest.New(t, config, t.TempDir()).MustStart()
		client := b.Dial()
		client.AutoCreate("a")
		client.Produce("a", 0, kafkatest.Batch(t, batch.None, kafkatest.NewRecord("k", "v", kafkatest.NowMillis())))
		repair := disk.Add(faultfs.Rule{Kind: faultfs.Read, Path: "a-0", Err: syscall.EIO})
		scrubNow(t, b, "failing")
		if !strings.Contains(problems(b), "gregor cluster scrub a") || strings.Contains(logs.String(), "segment is damaged") {
			t.Fatalf("problems: %s\nlog: %s", problems(b), logs)
		}
		repair()
		scrubNow(t, b, "repaired")
		waittest.Until(t, func() error { return waittest.Equal(scrubStats(b).Damaged, 0) })
	})
}

// startSingle starts a broker without a cluster, with one record in each of the topics a, b and c.
func startSingle(t testing.TB, dir string, logs *kafkatest.LogBuffer, settings ...string) *brokertest.Broker {
	b := brokertest.New(t, broker.Config{Logger: slog.New(slog.NewTextHandler(logs, nil))}, dir, settings...).MustStart()
	for _, name := range []string{"a", "b", "c"} {
		if client := b.Dial(); b.Topic(name) == nil {
			client.AutoCreate(name)
			record := kafkatest.NewRecord("key", "value", kafkatest.NowMillis())
			client.Produce(name, 0, kafkatest.Batch(t, batch.None, record))
		}
	}
	return b
}

func damageValue(t testing.TB, dir, topic string) (path string) {
	path = filepath.Join(dir, topic+"-0", "00000000000000000000.log")
	data, err := os.ReadFile(path)
	brokertest.Must(t, err, os.WriteFile(path, bytes.Replace(data, []byte("value"), []byte("va?ue"), 1), 0o644))
	return path
}

func TestSingleBrokerReportsDamageUntilItIsGone(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir, logs := t.TempDir(), new(kafkatest.LogBuffer)
		b := startSingle(t, dir, logs, "gregor.scrub.interval.ms", "100")
		path := damageValue(t, dir, "b")
		passes := scrubStats(b).Passes
		waittest.For(t, func() bool { return scrubStats(b).Passes > passes+2 })
		want := []string{path, "offsets 0 to 0", "gregor topic trim b -p 0 --before 1", "salvage"}
		lacks := func(part string) bool { return !strings.Contains(problems(b), part) }
		if slices.ContainsFunc(want, lacks) || strings.Count(logs.String(), "segment is damaged") != 1 {
			t.Fatalf("problems: %s\nlog: %s", problems(b), logs)
		}
		b.Stop()

		b = startSingle(t, dir, logs, "gregor.scrub.bytes.per.second", "0")
		waittest.For(t, func() bool { return !slices.ContainsFunc(want, lacks) })
		b.Dial().Send(kafkatest.DeleteRecordsRequest("b", 0, 1))
		waittest.Until(t, func() error { return waittest.Equal(scrubStats(b).Damaged, 0) })
	})
}

func TestPassContinuesAfterARestart(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		dir, logs := t.TempDir(), new(kafkatest.LogBuffer)
		startSingle(t, dir, logs).Stop()
		stored := `{"started":"2020-01-01T00:00:00Z","at":{"topic":"b","partition":0,"offset":1}}`
		path := filepath.Join(dir, "gregor-scrub.json")
		brokertest.Must(t, os.WriteFile(path, []byte(stored), 0o644))

		// At one byte a second, the pass stays with its first read.
		b := startSingle(t, dir, logs, "gregor.scrub.interval.ms", "100", "gregor.scrub.bytes.per.second", "1")
		waittest.For(t, func() bool { return scrubStats(b).ReadBytes > 0 })
		b.Stop()
		if data, err := os.ReadFile(path); err != nil || string(data) != stored {
			t.Fatalf("the progress is %s: %v", data, err)
		}

		damageValue(t, dir, "a")
		last := damageValue(t, dir, "c")
		b = startSingle(t, dir, logs, "gregor.scrub.interval.ms", "100", "gregor.scrub.bytes.per.second", "1")
		b.MustReload("gregor.scrub.interval.ms", "100", "gregor.scrub.bytes.per.second", "100000000")
		waittest.Until(t, func() error { return waittest.Equal(scrubStats(b).Damaged, 2) })
		if first := regexp.MustCompile("segment is damaged.*").FindString(logs.String()); !strings.Contains(first, last) {
			t.Errorf("the pass has begun again: %s", first)
		}
	})
}

func TestScrubNeedsAlterOnTheCluster(t *testing.T) {
	brokertest.Run(t, func(t testing.TB) {
		b := brokertest.Start(t, t.TempDir(), append(brokertest.WithUsers("admin", "alice"),
			"authorizer.class.name", "kafka.security.authorizer.AclAuthorizer", "super.users", "User:admin")...)
		const check = `{"id": "a"}`
		kafkatest.WantCode(t, "alice", ask(b.DialAs("alice"), "scrub.check", check).ErrorCode,
			kerr.ClusterAuthorizationFailed)
		kafkatest.WantCode(t, "admin", ask(b.DialAs("admin"), "scrub.check", check).ErrorCode, nil)
		kafkatest.WantCode(t, "no id", ask(b.DialAs("admin"), "scrub.check", "{}").ErrorCode, kerr.InvalidRequest)
	})
}
