package integration_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/internal/limits/quota"
	"gregor/log/batch"
)

// The response that exceeds the quota has a throttle time, and the next request waits that long.
func TestProduceQuota(t *testing.T) {
	t.Parallel()
	c := brokertest.Start(t, t.TempDir(), "quota.window.num", "2").Dial()
	c.AutoCreate("slow")
	c.SetQuota(quota.Default, quota.Produce, 10_000)
	records := kafkatest.Batch(t, batch.None,
		kafkatest.Record{Value: string(make([]byte, 12_000)), Timestamp: kafkatest.NowMillis()})
	began := time.Now() // the quiet begins after it
	resp := kafkatest.Do[*kmsg.ProduceResponse](c, 9, kafkatest.ProduceRequest("slow", 0, -1, records))
	if resp.ThrottleMillis < 100 || resp.Topics[0].Partitions[0].ErrorCode != 0 {
		t.Fatalf("throttled for %d ms, error %d", resp.ThrottleMillis, resp.Topics[0].Partitions[0].ErrorCode)
	}
	c.AutoCreate("behind")
	if waited := time.Since(began); waited < time.Duration(resp.ThrottleMillis)*time.Millisecond {
		t.Errorf("the next request was answered after %v, %d ms were asked for", waited, resp.ThrottleMillis)
	}
}

// Records beyond the quota are sent later, and no response is larger than the quota can ever allow.
func TestFetchQuota(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, t.TempDir(), "quota.window.num", "2")
	c := b.Dial()
	c.AutoCreate("slow")
	for range 40 {
		c.Produce("slow", 0,
			kafkatest.Batch(t, batch.None,
				kafkatest.Record{Value: string(make([]byte, 1000)), Timestamp: kafkatest.NowMillis()}))
	}
	c.SetQuota(quota.Default, quota.Consume, 10_000)
	got, throttled := 0, 0
	for offset := int64(0); got < 1000; { // over and over, since a slow machine may stay below the quota for a while
		offset %= 40
		r := kafkatest.FetchRequest("slow", 0, offset, 0)
		r.MinBytes = 1
		resp := kafkatest.Do[*kmsg.FetchResponse](c, 11, r)
		if resp.ThrottleMillis > 0 {
			throttled++
			if len(resp.Topics) != 0 {
				t.Fatal("a throttled answer has records")
			}
			continue
		}
		set := resp.Topics[0].Partitions[0].RecordBatches
		if len(set) > 12_000 {
			t.Fatalf("%d bytes at once", len(set))
		}
		n := len(kafkatest.Values(t, set, offset))
		got, offset = got+n, offset+int64(n)
		if throttled > 0 && got >= 20 {
			return // seen often enough; the rest would take seconds
		}
	}
	t.Errorf("%d kB were read at 10 kB/s with %d throttled answers", got, throttled)
}

func TestRequestQuota(t *testing.T) {
	c := brokertest.Start(t, t.TempDir()).Dial()
	c.SetQuota(quota.Default, quota.Request, 1e-9)
	if resp := kafkatest.Do[*kmsg.MetadataResponse](c, 9, kmsg.NewPtrMetadataRequest()); resp.ThrottleMillis != 1000 {
		t.Errorf("throttled for %d ms, want one window", resp.ThrottleMillis)
	}
}

// Clients that know KIP-599 are rejected and older ones are delayed. The quota is too small to refill during the test.
func TestMutationQuota(t *testing.T) {
	b := brokertest.Start(t, t.TempDir(), "quota.window.num", "1", "quota.window.size.seconds", "1000")
	b.Dial().SetQuota(quota.Default, quota.Mutation, 0.05)
	create := func(version int16, name string, partitions int32) *kmsg.CreateTopicsResponse {
		r := kmsg.NewPtrCreateTopicsRequest()
		rt := kmsg.NewCreateTopicsRequestTopic()
		rt.Topic, rt.NumPartitions, rt.ReplicationFactor = name, partitions, 1
		r.Topics = append(r.Topics, rt)
		return kafkatest.Do[*kmsg.CreateTopicsResponse](b.Dial(), version,
			r) // the connection is held up, the client is refused
	}
	if resp := create(7, "first", 55); resp.Topics[0].ErrorCode != 0 || resp.ThrottleMillis != 100_000 {
		t.Fatalf("first: error %d, throttled for %d ms, want 100 s", resp.Topics[0].ErrorCode, resp.ThrottleMillis)
	}
	old := create(5, "second", 60)
	if old.Topics[0].ErrorCode != 0 || old.ThrottleMillis < 900_000 {
		t.Fatalf("an older client: error %d, throttled for %d ms", old.Topics[0].ErrorCode, old.ThrottleMillis)
	}
	resp := create(7, "third", 1)
	if resp.Topics[0].ErrorCode != kerr.ThrottlingQuotaExceeded.Code || resp.ThrottleMillis == 0 {
		t.Errorf("third: error %d, throttled for %d ms", resp.Topics[0].ErrorCode, resp.ThrottleMillis)
	}
}

// As in Kafka, a change that is rejected for another reason uses no quota and reports that reason.
func TestMutationQuotaIsForWhatIsMade(t *testing.T) {
	b := brokertest.Start(t, t.TempDir(), "quota.window.num", "1", "quota.window.size.seconds", "1000")
	b.Dial().SetQuota(quota.Default, quota.Mutation, 0.05) // 50 partitions
	create := func(name string, partitions int32) (int16, int32) {
		resp := kafkatest.Do[*kmsg.CreateTopicsResponse](b.Dial(), 7,
			kafkatest.CreateTopicsRequest(kafkatest.NewTopic(name, partitions, 1)))
		return resp.Topics[0].ErrorCode, resp.ThrottleMillis
	}
	grow := func(name string, count int32) (int16, int32) {
		r := kmsg.NewPtrCreatePartitionsRequest()
		rt := kmsg.NewCreatePartitionsRequestTopic()
		rt.Topic, rt.Count = name, count
		r.Topics = append(r.Topics, rt)
		resp := kafkatest.Do[*kmsg.CreatePartitionsResponse](b.Dial(), 3, r)
		return resp.Topics[0].ErrorCode, resp.ThrottleMillis
	}
	for i, tc := range []struct {
		do    func(string, int32) (int16, int32)
		name  string
		count int32
		want  int16
		quiet bool
	}{
		{create, "one", 1, 0, false},
		{create, "one", 100, kerr.TopicAlreadyExists.Code, false},
		{create, "huge", 1_000_000, kerr.PolicyViolation.Code, false},
		{create, "two", 1, 0, false},
		{grow, "two", 1_000_000, kerr.PolicyViolation.Code, false},
		{grow, "two", 2, 0, false},
		{create, "many", 60, 0, true},
		{create, "one", 1, kerr.TopicAlreadyExists.Code, false},
		{create, "three", 1, kerr.ThrottlingQuotaExceeded.Code, true},
		{grow, "two", 2, kerr.InvalidPartitions.Code, false},
		{grow, "two", 3, kerr.ThrottlingQuotaExceeded.Code, true},
	} {
		got, throttled := tc.do(tc.name, tc.count)
		if got != tc.want || throttled > 0 != tc.quiet {
			t.Errorf("step %d, %s with %d partitions: error %d, throttled for %d ms, want %d", i, tc.name, tc.count,
				got, throttled, tc.want)
		}
	}
}

func TestQuotaSettings(t *testing.T) {
	b := brokertest.Start(t, t.TempDir(), "quota.producer.default", "10", "controller.quota.window.size.seconds",
		"1000")
	b.Dial().SetQuota(quota.Default, quota.Mutation, 0.01)
	resp := kafkatest.Do[*kmsg.CreateTopicsResponse](b.Dial(), 7,
		kafkatest.CreateTopicsRequest(kafkatest.NewTopic("a", 3, 1)))
	if resp.ThrottleMillis != 0 {
		t.Errorf("3 partitions of a burst of 110 are throttled for %d ms", resp.ThrottleMillis)
	}
	throttle := func() int32 {
		records := kafkatest.Batch(t, batch.None,
			kafkatest.Record{Value: strings.Repeat("x", 1000), Timestamp: kafkatest.NowMillis()})
		return kafkatest.Do[*kmsg.ProduceResponse](b.Dial(), 9,
			kafkatest.ProduceRequest("a", 0, -1, records)).ThrottleMillis
	}
	if throttle() == 0 {
		t.Error("quota.producer.default does not throttle")
	}
	b.Dial().SetQuota(quota.Default, quota.Produce, 1e9)
	if ms := throttle(); ms != 0 {
		t.Errorf("a client quota does not override the default: throttled for %d ms", ms)
	}
}
