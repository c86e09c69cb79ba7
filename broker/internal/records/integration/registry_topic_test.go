package integration_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/internal/testkit/brokertest"
	"gregor/broker/internal/testkit/kafkatest"
	"gregor/log/batch"
)

func foreignSchema(t testing.TB) []byte {
	return kafkatest.Batch(t, batch.Gzip, kafkatest.NewRecord(`{"keytype":"SCHEMA","subject":"old","version":3,"magic":1}`,
		`{"subject":"old","version":3,"id":41,"schema":"not Avro","deleted":false}`, kafkatest.NowMillis()))
}

func setTopic(c *kafkatest.Client, topic, key, value string) string {
	return c.IncrementalAlter(kmsg.ConfigResourceTypeTopic, topic, false, kafkatest.Set(key, value))
}

func wantText(t testing.TB, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) {
		t.Fatalf("%q lacks %q", got, want)
	}
}

func TestOnlyAChangeCreatesTheTopicAndThenItIsProtected(t *testing.T) {
	c := start(t)
	k := c.Broker.Dial()
	play(c, "GET /schemas/ids/1 -> 40403\nDELETE /subjects/s -> 40401\nPOST /subjects/s/versions {} -> 42201")
	metadata := &kmsg.MetadataRequest{AllowAutoTopicCreation: true, Topics: []kmsg.MetadataRequestTopic{{Topic: new("_schemas")}}}
	wantCode(t, kafkatest.Do[*kmsg.MetadataResponse](k, 9, metadata).Topics[0].ErrorCode, kerr.UnknownTopicOrPartition)
	create := func(topic kmsg.CreateTopicsRequestTopic) int16 {
		return kafkatest.Do[*kmsg.CreateTopicsResponse](k, 5, kafkatest.CreateTopicsRequest(topic)).Topics[0].ErrorCode
	}
	wantCode(t, create(kafkatest.NewTopic("_schemas", 1, 1, "cleanup.policy", "delete")), kerr.InvalidConfig)
	wantCode(t, create(kafkatest.NewTopic("_schemas", 2, 1, "cleanup.policy", "compact")), kerr.InvalidPartitions)

	play(c, "POST /subjects/s/versions {$A} -> 200\nPOST /subjects/s/versions {$SPACED} -> 200")
	wantCode(t, k.Produce("_schemas", 0, foreignSchema(t)).ErrorCode, kerr.InvalidTopicException)
	wantCode(t, kafkatest.Do[*kmsg.DeleteTopicsResponse](k, 6, kafkatest.DeleteTopicsRequest("_schemas")).Topics[0].ErrorCode, kerr.PolicyViolation)
	wantCode(t, kafkatest.Do[*kmsg.CreatePartitionsResponse](k, 2, kafkatest.CreatePartitionsRequest("_schemas", 2)).Topics[0].ErrorCode, kerr.InvalidPartitions)
	wantCode(t, create(kafkatest.NewTopic("t", 1, 1, "gregor.deliver.to", "_schemas")), kerr.InvalidConfig)
	if end := c.Broker.Partition("_schemas", 0).Log.EndOffset(); end != 1 {
		t.Errorf("the topic has %d records", end)
	}
}

func TestTakesOverATopicAndNeverReusesAnID(t *testing.T) {
	dir := t.TempDir()
	b := brokertest.Start(t, dir)
	b.Dial().CreateTopic("_schemas", 1)
	wantCode(t, b.Dial().Produce("_schemas", 0, foreignSchema(t)).ErrorCode, nil)
	b.Stop()

	b = brokertest.Start(t, dir, on()...)
	play(clientOf(b), `
		GET /schemas/ids/41 -> 200 not Avro
		POST /subjects/old/versions {"schema":"not Avro"} -> 200 "id":41
		POST /subjects/old/versions {$A} -> 409 NONE
		POST /subjects/s/versions {$A} -> 42205 cleanup.policy=compact`)
	setTopic(b.Dial(), "_schemas", "cleanup.policy", "compact")
	play(clientOf(b), `POST /subjects/s/versions {$A} -> 200 "id":42`)
	b.Kill()

	b = brokertest.Start(t, dir, on()...)
	play(clientOf(b), "DELETE /subjects/s -> 200\nDELETE /subjects/s?permanent=true -> 200")
	b.Stop()

	b = brokertest.Start(t, dir)
	b.DeleteTopic("_schemas") // leaves even less than compaction
	b.Stop()
	play(clientOf(brokertest.Start(t, dir, on()...)), `POST /subjects/s/versions {$B} -> 200 "id":43`)
}
